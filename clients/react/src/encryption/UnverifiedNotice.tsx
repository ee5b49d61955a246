import type { Conversation, UserId } from "@parleychat/client";
import { formatList, rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { useEncryptionStatus } from "../state/use-encryption.ts";

const namedMost = 5;

/** Says whose devices in a conversation are not signed by their user's account key. With `users`, it covers only those. */
export function UnverifiedNotice({ conversation, users }: { conversation: Conversation; users?: readonly UserId[] }) {
  const live = useLive("people");
  const devices = useEncryptionStatus(conversation)?.unverified?.filter((d) => !users || users.includes(d.user)) ?? [];
  if (devices.length === 0) return null;
  const owners = [...new Set(devices.map((d) => d.user))];
  const name = (user: UserId) => (user === live.client.user ? t("you") : user ? live.name(user) : t("someone who is not a member"));
  const names = (
    <bdi>{owners.length > namedMost ? t("{count} member|{count} members", { count: owners.length }) : formatList(owners.map(name))}</bdi>
  );
  return (
    <p className="unverified">
      <Icon name="alert" />
      <span>
        {rich(
          "An unverified device can read new messages, logged in as {names}.|" +
            "{count} unverified devices can read new messages, logged in as {names}.",
          { count: devices.length, names },
        )}{" "}
        {t("A device is verified once its owner links it.")}
      </span>
    </p>
  );
}
