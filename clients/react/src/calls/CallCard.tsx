import type { Conversation, Message } from "@parleychat/client";
import { callTitle, wasMissed } from "../base/call-title.ts";
import { durationOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { CallIcon } from "./CallIcon.tsx";
import { mayCall } from "./may-call.ts";
import { wasCancelled } from "./remembered.ts";
import { useSession } from "./session.ts";

function detailOf(message: Message, c: Conversation | undefined): string {
  const call = message.call!;
  // A blocker and a former member get no more changes to messages.
  if ((call.status === "ringing" || call.status === "active") && (c?.blocked || c?.left)) return t("Call ended");
  if (call.status === "ringing") return t("Ringing…");
  if (call.status === "active") return t("Call in progress");
  if (call.status === "declined" || call.declined) return t("Call declined");
  if (call.duration !== undefined) return durationOf(call.duration);
  if (!message.own) return "";
  return wasCancelled(message) ? t("Call cancelled") : t("No answer");
}

/** CallCard is a call in the history. */
export function CallCard({ message }: { message: Message }) {
  const { client } = useLive("connection", message.conversation);
  const session = useSession();
  const call = message.call!;
  const c = client.conversation(message.conversation);
  return (
    <div className={wasMissed(call, message.own) ? "call-card missed" : "call-card"}>
      <CallIcon name={call.video ? "camera" : "phone"} />
      <span>
        <strong>{callTitle(call, message.own)}</strong>
        <small>{detailOf(message, c)}</small>
      </span>
      {c && c.call !== message.seq && mayCall(client, c) && (
        <button className="button plain small" onClick={() => void session.start(c.id, call.video)}>
          {message.own ? t("Call again") : t("Call back")}
        </button>
      )}
    </div>
  );
}
