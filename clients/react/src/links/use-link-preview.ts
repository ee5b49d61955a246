import { useEffect, useMemo, useRef, useState } from "react";
import { linkPreviewOf, type Card, type Conversation, type LinkPreview } from "@parleychat/client";
import { parseText, type Inline } from "@parleychat/client/text";
import { useProvided } from "../state/live.ts";
import { may } from "../base/may.ts";
import { withoutImage } from "./shown-link.ts";

/** The preview of the first link in an input. */
export interface ComposerLink {
  /** In an encrypted conversation it starts as `offered`, and nothing is fetched until `accept` is called. */
  readonly status: "offered" | "loading" | "ready" | "unavailable";
  /** Set while the status is `ready`. It is then sent with the text. */
  readonly preview: LinkPreview | undefined;
  accept(): void;
  /** Sends this link without a preview. */
  remove(): void;
}

const pause = 800; // milliseconds without a change to a typed URL
const sendWait = 700; // milliseconds for which a message waits for its preview

function urlsIn(inlines: readonly Inline[]): string[] {
  return inlines.flatMap((inline) => {
    if (typeof inline === "string" || !("children" in inline)) return [];
    return inline.type === "link" ? [inline.children.join(""), inline.href] : urlsIn(inline.children);
  });
}

/** Returns the first URL outside quotes and code. One with a scheme comes first, because a bare domain can be just a name. */
function firstUrl(text: string): string | undefined {
  if (!/\S[.:]\S/.test(text)) return undefined;
  const urls = parseText(text)
    .flatMap((block) => (block.type === "paragraph" ? urlsIn(block.children) : []))
    .filter((url) => /^https?:\/\//i.test(url));
  return urls.find((url) => text.includes(url)) ?? urls[0];
}

interface Request {
  readonly url: string;
  readonly card: Promise<Card | undefined>;
  abort(): void;
}

/** What has happened to one URL in one conversation. */
interface Progress {
  readonly subject: string;
  readonly accepted?: boolean;
  readonly fetched?: boolean;
  readonly card?: Card | undefined;
}

/**
 * Fetches the preview of the link in `text`, and returns what the input shows. `takeCard` is for the moment of sending:
 * it resolves with the card, or without one after a short wait.
 */
export function useLinkPreview(
  conversation: Conversation | undefined,
  input: string,
  text: string,
): { link?: ComposerLink; takeCard?: () => Promise<Card | undefined> } {
  const live = useProvided("connection");
  const client = live?.client;
  const available = !!conversation && !!client?.supports("link_previews");
  const url = useMemo(() => (available ? firstUrl(text) : undefined), [available, text]);
  const subject = `${conversation?.id} ${url}`;
  const [stored, setProgress] = useState<Progress>({ subject });
  const { accepted = false, fetched, card }: Progress = stored.subject === subject ? stored : { subject };
  const removed = !!url && url === live?.removedLink(input);
  const wanted = !removed && (accepted || !conversation?.encrypted);
  const running = useRef<Request | undefined>(undefined);
  const lengthBefore = useRef(text.length);

  function request(url: string): Request {
    if (running.current?.url === url) return running.current;
    const controller = new AbortController();
    const card = client!.previewLink(conversation!.id, url, { signal: controller.signal, evenIfEncrypted: accepted });
    const allowed = may.attach(conversation!) ? card : card.then((fetched) => fetched && withoutImage(fetched));
    running.current = { url, card: allowed.catch(() => undefined), abort: () => controller.abort() };
    return running.current;
  }

  useEffect(() => setProgress((now) => (now.subject === subject ? now : { subject })), [subject]);
  useEffect(() => {
    if (!url || !wanted) return;
    let stale = false;
    const load = async () => {
      const card = await request(url).card;
      if (!stale) setProgress((now) => ({ ...now, subject, fetched: true, card }));
    };
    const pasted = text.length - lengthBefore.current >= url.length - "https://".length;
    const timer = setTimeout(() => void load(), accepted || pasted ? 0 : pause);
    return () => {
      stale = true;
      clearTimeout(timer);
      running.current?.abort();
      running.current = undefined;
    };
  }, [client, subject, wanted]);
  useEffect(() => {
    lengthBefore.current = text.length;
  });

  if (!url || removed) return {};
  const takeCard = async () => {
    if (fetched) return card;
    const taken = request(url);
    running.current = { ...taken, abort() {} }; // clearing the input must not end it
    const late = new Promise<undefined>((resolve) => setTimeout(() => resolve(undefined), sendWait));
    return Promise.race([taken.card, late]).finally(taken.abort);
  };
  const preview = card && linkPreviewOf(card, text);
  const actions = {
    accept: () => setProgress((now) => (wanted ? now : { subject, accepted: true })),
    remove: () => {
      live?.setRemovedLink(input, url);
      setProgress({ subject });
    },
  };
  if (preview) return { takeCard, link: { status: "ready", preview, ...actions } };
  if (!wanted) return { link: { status: "offered", preview, ...actions } };
  // Only a user who has asked for the preview is told about its progress.
  return accepted ? { takeCard, link: { status: fetched ? "unavailable" : "loading", preview, ...actions } } : { takeCard };
}
