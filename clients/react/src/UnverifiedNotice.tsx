import type { Conversation, UserId } from "@parleychat/client";
import { listed } from "./format.ts";
import { Icon } from "./Icon.tsx";
import { useLive } from "./live.ts";
import { useEncryptionStatus } from "./use-encryption.ts";

const namedMost = 5;

/** Says whose devices in a conversation are not signed by their user's account key. With `users`, it covers only those. */
export function UnverifiedNotice({ conversation, users }: { conversation: Conversation; users?: readonly UserId[] }) {
  const live = useLive("people");
  const devices = useEncryptionStatus(conversation)?.unverified?.filter((d) => !users || users.includes(d.user)) ?? [];
  if (devices.length === 0) return null;
  const owners = [...new Set(devices.map((d) => d.user))];
  const name = (user: UserId) => (user === live.client.user ? "you" : user ? live.name(user) : "someone who is not a member");
  return (
    <p className="unverified">
      <Icon name="alert" />
      <span>
        {devices.length === 1 ? "An unverified device" : `${devices.length} unverified devices`} can read new messages,
        logged in as <bdi>{owners.length > namedMost ? `${owners.length} members` : listed(owners.map(name))}</bdi>.
        A device is verified once its owner links it.
      </span>
    </p>
  );
}
