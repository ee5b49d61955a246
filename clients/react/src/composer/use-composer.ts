import { useEffect, useMemo, useState } from "react";
import { linkPreviewOf, type Card, type Failure, type Message } from "@parleychat/client";
import { attachedOf } from "../uploads/attached.ts";
import { useConversationId } from "../state/use-conversation-id.ts";
import { bytesOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useProvided } from "../state/live.ts";
import { may } from "../base/may.ts";
import { mentionsFor } from "../text/everyone.ts";
import { explain } from "../ui/Toasts.tsx";
import { inputKey } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { useLinkPreview, type ComposerLink } from "../links/use-link-preview.ts";
import { lengthError } from "../base/length-limit.ts";

/** The result of `useComposer`. */
export interface ComposerState {
  /** What the user has typed. It is kept for each conversation, in a browser also across reloads. */
  readonly text: string;
  /** Changes the text, and shows the other members that the user is typing. */
  setText(text: string): void;
  /** Whether there is a text, and the user may write in the conversation. */
  readonly canSend: boolean;
  /**
   * Sends the text, or saves the edit. Resolves with true once it is in the outbox, or saved.
   * Otherwise it resolves with false, keeps the text and sets `error`.
   */
  send(): Promise<boolean>;
  /** Why the last `send` failed, in the user's language, or "". */
  readonly error: string;
  /** The message that the text replies to. */
  readonly replyTo: Message | null;
  setReplyTo(message: Message | null): void;
  /** The user's own message that is being edited. `text` is its text meanwhile. */
  readonly editing: Message | null;
  setEditing(message: Message | null): void;
  /** With the option `linkPreviews`, the preview of the text's first link. */
  readonly link?: ComposerLink | undefined;
}

/** The options of `useComposer`. */
export interface UseComposerOptions {
  /** The root of the thread to reply in. In a slot inside a thread's panel, the default is that thread. */
  readonly thread?: number | undefined;
  /** Fetches a preview of the first link, and sends it with the text. Show `link` if you set this. */
  readonly linkPreviews?: boolean | undefined;
}

/** textOf is what the user wrote: the caption, if the message has attachments. */
const textOf = (m: Message): string => m.text ?? attachedOf(m).caption;

/** Returns the state of a conversation's input. Names after an @ become mentions. */
export function useComposer(conversation: string | null | undefined, options: UseComposerOptions = {}): ComposerState {
  const { id } = useConversationId(conversation);
  const enclosing = useThreadRoot(id);
  const thread = options.thread ?? enclosing;
  const input = inputKey(id, thread);
  const live = useProvided(id, input, `text ${input}`);
  const [, render] = useState(0);
  const [failure, setFailure] = useState({ input, text: "" });
  const c = live?.client.conversation(id);
  const editing = live?.editing(input) ?? null;
  const replyTo = editing ? null : (live?.answers(input) ?? null);
  useMemo(() => live?.texts.open(input), [live, input]);
  const current = () => (editing ? (live?.keptEdit(input)?.text ?? textOf(editing)) : (live?.begun(input) ?? ""));
  const text = current();
  const setError = (text: string) => setFailure({ input, text });
  const { link, takeCard } = useLinkPreview(c, input, options.linkPreviews && !editing ? text : "");

  useEffect(
    () => () => {
      if (id) live?.client.typing(id, false);
    },
    [live, id],
  );

  // An edit that a reload has interrupted continues.
  useEffect(() => {
    const edit = live?.keptEdit(input);
    if (!live || !edit || editing) return;
    live.client.history(id, { after: edit.seq - 1, limit: 1 }).then(
      ({ items: [m] }) => {
        if (m?.type === "message" && m.seq === live.keptEdit(input)?.seq && !m.deleted) live.edit(input, m, true);
      },
      () => undefined,
    );
  }, [live, input]);

  function setText(value: string): void {
    setError("");
    if (!live || !id) return;
    if (editing) live.keepEdit(input, editing.seq, value);
    else {
      live.begin(input, value, true);
      live.client.typing(id, value.trim() !== "");
    }
    render((n) => n + 1); // now: a controlled input that is updated a frame later loses its caret
  }

  async function send(): Promise<boolean> {
    const typed = current();
    const body = typed.trim();
    if (!live || !c || !body) return false;
    const tooLong = lengthError(c, body);
    if (tooLong) {
      setError(tooLong);
      return false;
    }
    const excess = bytesOf(typed) - live.client.bodyMax;
    setError(
      excess > 0
        ? t("This message is too long: {count} bytes over the limit.|This message is too long: {count} bytes over the limit.", {
            count: excess,
          })
        : "",
    );
    if (excess > 0) return false;
    const removedLink = live.removedLink(input);
    try {
      if (editing) {
        if (body !== textOf(editing))
          await (editing.kind === "text" ? live.client.edit(id, editing.seq, body) : live.client.editCaption(id, editing.seq, body));
        if (live.editing(input) === editing) live.edit(input, null);
        return true;
      }
      const extras = { ...mentionsFor(body, c, live), ...live.placement(id, thread) };
      const fits = (card: Card) => excess + bytesOf(JSON.stringify(card)) <= 0; // the card counts towards the limit
      const preview = takeCard?.().then((card) => (card && fits(card) && linkPreviewOf(card, body) ? { card } : {}));
      live.client.typing(id, false);
      live.answer(input, undefined);
      await live.leave(id, body, extras, preview);
      return true;
    } catch (e) {
      if (!editing) {
        live.begin(input, [typed, live.begun(input)].filter(Boolean).join("\n"));
        if (removedLink) live.setRemovedLink(input, removedLink);
        live.answer(input, replyTo ?? undefined);
      }
      setError(explain(e as Failure));
      return false;
    }
  }

  return {
    text,
    setText,
    send,
    replyTo,
    editing,
    link,
    canSend: !!c && may.writeIn(c, thread) && text.trim() !== "",
    error: failure.input === input ? failure.text : "",
    setReplyTo: (message) => live?.answer(input, message ?? undefined),
    setEditing: (message) => live?.edit(input, message),
  };
}
