import type { Conversation, DeviceNotice, EncryptionStatus, ResendRequest, UnverifiedDevice, UserId } from "@parleychat/client";
import { formatList, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";

export const historyText = (): string =>
  t("Some messages aren’t available on this device. They were encrypted before it joined the conversation.");

/** Describes a change of a member's keys or devices. */
export function deviceChangeText(
  { user, kind }: Pick<DeviceNotice, "user" | "kind">,
  unverified: readonly UnverifiedDevice[],
  live: Live,
): string {
  const name = user === live.client.user ? "" : live.name(user);
  if (kind === "identity") {
    return name
      ? t(
          "{name}’s account key changed, and so did the safety number. " +
            "This happens after losing a device, or logging out without a backup.",
          { name },
        )
      : t("Your account key changed, and so did the safety number. This happens after losing a device, or logging out without a backup.");
  }
  if (unverified.some((d) => d.user === user))
    return name ? t("{name}’s devices changed, and one is unverified.", { name }) : t("Your devices changed, and one is unverified.");
  return name
    ? t("{name}’s devices changed, and so did the safety number.", { name })
    : t("Your devices changed, and so did the safety number.");
}

/** Says who cannot read yet and why drafts are waiting, or returns "". */
export function waitingText(c: Conversation, status: EncryptionStatus | undefined, live: Live): string {
  if (!status?.joined)
    return live.client.drafts(c.id).some((d) => d.status === "queued")
      ? t("Your messages will be sent once this device has set up encryption.")
      : "";
  const { waitingFor } = status;
  if (waitingFor.length === 0) return "";
  const count = waitingFor.length;
  const names = count > 3 ? t("{count} member|{count} members", { count }) : formatList(waitingFor.map((u) => live.name(u)));
  return c.kind === "direct" || count >= c.size - 1
    ? t("Waiting for {names} to log in with an app that supports encryption. This device delivers your messages after that.", {
        names,
        count,
      })
    : t("{names} can’t read messages here until they log in with an app that supports encryption. Yours can be resent then.", {
        names,
        count,
      });
}

/** Says that a member's new devices ask for the user's messages. */
export function resendText(user: UserId, requests: readonly ResendRequest[], live: Live): string {
  const name = live.name(user);
  return requests.filter((r) => r.user === user).length > 1
    ? t("Not delivered: several new devices are logged in as {name}. Ask which is theirs, outside this chat.", { name })
    : t("Not delivered: {name} has a new device.", { name });
}
