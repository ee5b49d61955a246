import { useEffect, useState } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import type { Timeline } from "../state/timeline.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { attempt, toast } from "../ui/Toasts.tsx";
import { offline } from "./find-message.ts";

const arrivalWait = 5000; // ms

interface Props {
  conversation: Conversation;
  timeline: Timeline;
  /** Without it, the target is the timeline's first unread mention of the user. */
  seq: number | undefined;
  /** `skip` is set for the next mention, with which the user skips the unread messages before it. */
  show: (seq: number, message: Message, skip: boolean) => void;
  close: () => void;
}

/** JumpToMessage finds a message, shows it and closes. If the search stops early, it asks whether to continue. Unmounting cancels it. */
export function JumpToMessage({ conversation: c, timeline, seq, show, close }: Props) {
  const { client } = useLive("connection");
  const [after, setAfter] = useState(0);
  const [stopped, setStopped] = useState(0);

  async function find(): Promise<{ message?: Message | undefined; next?: number }> {
    const { thread, collapseThreads } = timeline.view;
    if (seq === undefined) return client.findMention(c.id, { after, thread, timelineOnly: !thread && collapseThreads });
    const { items, partial } = await client.history(c.id, { after: seq - 1, limit: 1 });
    if (partial) throw offline();
    return { message: items.find((item): item is Message => item.type === "message" && item.seq === seq) };
  }

  // A link can be newer than what the device has, even online: its message may still be on the way.
  const online = client.connection.status === "online";
  const [overdue, setOverdue] = useState<number>();
  useEffect(() => {
    if (!online) return;
    const timer = setTimeout(() => setOverdue(seq), arrivalWait);
    return () => clearTimeout(timer);
  }, [seq, online]);
  const ready = (seq ?? 0) <= c.last || overdue === seq;
  useEffect(() => {
    if (!ready) return;
    let current = true;
    async function jump() {
      const { message, next } = await find();
      if (!current) return;
      if (next) return setStopped(next);
      if (message) show(message.seq, message, seq === undefined);
      else toast(t("This message isn’t available."));
      close();
    }
    void attempt(jump()).then((done) => !done && current && close());
    return () => {
      current = false;
    };
  }, [seq, ready, after]);

  if (stopped <= after) return null;
  const footer = (
    <>
      <button className="button plain" onClick={close}>
        {t("Cancel")}
      </button>
      <button className="button primary" data-first onClick={() => setAfter(stopped)}>
        {t("Continue")}
      </button>
    </>
  );
  return (
    <Dialog title={t("Jump to next mention")} close={close} footer={footer}>
      <p>{t("The mention wasn’t found yet. There are more unread messages to search.")}</p>
    </Dialog>
  );
}
