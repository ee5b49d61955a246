import { useEffect, useState } from "react";
import type { Conversation, Draft, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import { inputKey } from "../base/thread.ts";
import type { Live } from "../state/live.ts";
import type { MessageActions } from "../ui/slots.ts";
import { attempt, toast } from "../ui/Toasts.tsx";
import { mayResend } from "./draft-status.ts";

/** A queued text has no actions for so many milliseconds, or their buttons would flash at every send. */
const usualSend = 1000;

/** Returns what the user can do with a draft. `edit` takes it out of the outbox, and puts its text back into an empty input. */
export function useDraftActions(live: Live, c: Conversation, d: Draft, repliedTo: Message | null | undefined): MessageActions {
  const [delayed, setDelayed] = useState(() => Date.now() - d.createdAt.getTime() > usualSend);
  useEffect(() => {
    const timer = setTimeout(() => setDelayed(true), usualSend);
    return () => clearTimeout(timer);
  }, []);
  const remove = () =>
    attempt(live.client.discard(d), { bad_request: t("It’s too late to stop this message. It will be sent, and you can delete it then.") });
  async function edit(): Promise<void> {
    const input = inputKey(c.id, d.thread);
    const occupied = !!live.editing(input) || !["", d.text].includes(live.begun(input).trim());
    if (occupied) return toast(t("First send or clear the text that you are writing."));
    if (!(await remove())) return;
    if (!d.error) toast(t("This message won’t be sent until you send it again."));
    const typed = live.begun(input).trim(); // the user may have typed meanwhile
    if (!`${typed}\n`.startsWith(`${d.text}\n`)) live.begin(input, typed ? `${d.text}\n${typed}` : d.text!); // once, at a double click
    if (repliedTo && d.replyTo !== d.thread) live.answer(input, repliedTo);
    if (!d.thread) return;
    live.setAlsoToChat(input, !d.threadOnly);
    live.requestThread({ conversation: c.id, root: d.thread });
  }
  if (d.status === "sent" || !(delayed || d.error || d.upload || d.behindUpload)) return {};
  // The input cannot hold the other parts of a message.
  const onlyText = d.text && (d.link || !d.card) && !(d.metadata || d.media || d.markdown || d.forwarded);
  return {
    retry: d.error && mayResend(d) && may.writeIn(c, d.thread) ? () => void attempt(live.client.resend(d)) : undefined,
    edit: onlyText && may.writeIn(c, d.thread) ? () => void edit() : undefined,
    discard: () => void remove(),
    sendFirst: d.behindUpload ? () => void attempt(live.client.sendFirst(d)) : undefined,
  };
}
