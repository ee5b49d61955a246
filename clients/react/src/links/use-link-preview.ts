import { useEffect, useMemo, useState } from "react";
import { linkPreviewOf, type Card, type Conversation, type LinkPreview } from "@parleychat/client";
import { parseText, type Inline } from "@parleychat/client/text";
import { useProvided } from "../state/live.ts";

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

const pause = 800; // milliseconds without a change to the URL

function urlsIn(inlines: readonly Inline[]): string[] {
  return inlines.flatMap((inline) => {
    if (typeof inline === "string" || !("children" in inline)) return [];
    return inline.type === "link" ? [inline.children.join(""), inline.href] : urlsIn(inline.children);
  });
}

/** Returns the first URL outside quotes and code. A card's URL must occur in the text, so a bare domain does not count. */
function firstUrl(text: string): string | undefined {
  if (!text.includes("://")) return undefined;
  const urls = parseText(text).flatMap((block) => (block.type === "paragraph" ? urlsIn(block.children) : []));
  return urls.find((url) => /^https?:\/\//i.test(url) && text.includes(url));
}

/** What has happened to one URL in one conversation. */
interface Progress {
  readonly subject: string;
  readonly accepted?: boolean;
  readonly fetched?: boolean;
  readonly card?: Card | undefined;
}

/** Fetches the preview of the link in `text`. It returns what the input shows, and the card to send. */
export function useLinkPreview(
  conversation: Conversation | undefined,
  input: string,
  text: string,
): { link?: ComposerLink; card?: Card | undefined } {
  const live = useProvided("connection");
  const client = live?.client;
  const available = !!conversation && !!client?.supports("link_previews");
  const url = useMemo(() => (available ? firstUrl(text) : undefined), [available, text]);
  const subject = `${conversation?.id} ${url}`;
  const [stored, setProgress] = useState<Progress>({ subject });
  const { accepted = false, fetched, card }: Progress = stored.subject === subject ? stored : { subject };
  const removed = !!url && url === live?.removedLink(input);
  const wanted = !removed && (accepted || !conversation?.encrypted);

  useEffect(() => setProgress((now) => (now.subject === subject ? now : { subject })), [subject]);
  useEffect(() => {
    if (!client || !conversation || !url || !wanted) return;
    const controller = new AbortController();
    const { signal } = controller;
    const load = async () => {
      const card = await client.previewLink(conversation.id, url, { signal, evenIfEncrypted: accepted }).catch(() => undefined);
      if (!signal.aborted) setProgress((now) => ({ ...now, subject, fetched: true, card }));
    };
    const timer = setTimeout(() => void load(), accepted ? 0 : pause);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [client, subject, wanted]);

  if (!url || removed) return {};
  const preview = card && linkPreviewOf(card, text);
  const actions = {
    accept: () => setProgress((now) => (wanted ? now : { subject, accepted: true })),
    remove: () => {
      live?.setRemovedLink(input, url);
      setProgress({ subject });
    },
  };
  if (preview) return { card, link: { status: "ready", preview, ...actions } };
  if (!wanted) return { link: { status: "offered", preview, ...actions } };
  // Only a user who has asked for the preview is told about its progress.
  return accepted ? { link: { status: fetched ? "unavailable" : "loading", preview, ...actions } } : {};
}
