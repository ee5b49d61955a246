import type { Conversation, ConversationId, UserId } from "@parleychat/client";
import { seenTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { UserIdLine } from "../people/UserIdLine.tsx";
import { directWith } from "../people/people.ts";
import { usePresence } from "../presence/use-presence.ts";
import { useLive } from "../state/live.ts";
import { useMayCreate } from "../state/use-may-create.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { attempt, refusals } from "../ui/Toasts.tsx";

interface Props {
  conversation: Conversation;
  user: UserId;
  /** Undefined if the app cannot show another conversation. */
  go: ((id: ConversationId) => void) | undefined;
  close: () => void;
}

/** SenderDialog shows who has sent a message, and leads to the direct conversation with them. */
export function SenderDialog({ conversation, user, go, close }: Props) {
  const live = useLive("people", "list");
  const { name, picture } = live.person(user);
  const presence = usePresence(user);
  const seen = presence?.online ? t("online") : presence?.lastSeen && seenTime(presence.lastSeen.getTime());
  const role = conversation.members?.find((m) => m.user === user)?.role;
  const direct = directWith(live, user);
  const mayWrite = useMayCreate() || !!direct;
  async function write() {
    close();
    go?.((direct ?? (await live.client.createDirect(user))).id);
  }
  return (
    <Dialog title={t("Profile")} close={close}>
      <div className="panel-head">
        <Avatar id={user} name={name} picture={picture} size="huge" />
        <h3 dir="auto">{name}</h3>
        <UserIdLine person={{ user, name }} />
        {(role === "owner" || role === "admin") && <p>{role === "owner" ? t("owner") : t("admin")}</p>}
        {seen && <p>{seen}</p>}
      </div>
      {go && mayWrite && (
        <button className="button primary" data-first onClick={() => attempt(write(), refusals().create)}>
          <span className="one-line">{t("Message {name}", { name })}</span>
        </button>
      )}
    </Dialog>
  );
}
