import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";
import { CallIcon } from "./CallIcon.tsx";
import { mayCall } from "./may-call.ts";
import type { LastCall } from "./remembered.ts";
import { useSession } from "./session.ts";

/** RejoinBar offers the call that a reload has interrupted, for as long as it is open. */
export function RejoinBar({ call }: { call: LastCall }) {
  const live = useLive("connection", "people", call.conversation);
  const session = useSession();
  const c = live.client.conversation(call.conversation);
  if (c?.call !== call.seq || !mayCall(live.client, c)) return null;
  const { name } = live.face(c);
  return (
    <section className="call-bar" aria-label={t("Call with {name}", { name })}>
      <CallIcon name={call.camera ? "camera" : "phone"} />
      <span className="call-heading">
        <bdi className="one-line">{name}</bdi>
        <small role="status">{t("Call in progress")}</small>
      </span>
      <button className="button primary small" onClick={() => session.join(c.id, call.camera)}>
        {t("Rejoin")}
      </button>
      <button className="call-control" aria-label={t("Close")} onClick={() => session.hangUp()}>
        <Icon name="close" />
      </button>
    </section>
  );
}
