import { useEffect, useState } from "react";
import type { ConversationId, Item, Message } from "@parleychat/client";
import { durationOf, intervalText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";

const lastOwn = (items: readonly Item[]) =>
  items.findLast((i): i is Message => i.type === "message" && i.own && i.kind !== "system" && !i.notice);

/** SlowMode counts down to the user's next message. It blocks nothing: an early message waits in the outbox. */
export function SlowMode({ id, seconds, items }: { id: ConversationId; seconds: number; items: readonly Item[] }) {
  const { client } = useLive();
  const [, tick] = useState(0);
  // A message that has just arrived is timed by this device's clock, which may differ from the server's.
  const [arrived, setArrived] = useState({ seq: 0, at: 0 });
  useEffect(
    () =>
      client.on("messages", (e) => {
        const m = e.id === id && client.connection.status === "online" && lastOwn(e.items);
        if (m) setArrived({ seq: m.seq, at: Date.now() });
      }),
    [client, id],
  );
  const stored = lastOwn(items);
  const since = stored && stored.seq > arrived.seq ? stored.at.getTime() : arrived.at;
  const left = Math.min(seconds, Math.ceil(seconds - (Date.now() - since) / 1000));
  const waiting = left > 0;
  useEffect(() => {
    if (!waiting) return;
    const timer = setInterval(() => tick((n) => n + 1), 500);
    return () => clearInterval(timer);
  }, [waiting]);
  return (
    <p className="slow-mode" role="timer">
      {waiting
        ? t("Slow mode: next message in {time}", { time: durationOf(left) })
        : t("Slow mode: {span} between messages", { span: intervalText(seconds) })}
    </p>
  );
}
