import type { Conversation, UserId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useSafetyNumber } from "../state/use-encryption.ts";

/** Marks a member whose current safety number the user has verified. */
export function Verified({ conversation, user }: { conversation: Conversation; user: UserId }) {
  return useSafetyNumber(conversation, user)?.verified ? (
    <span className="verified">
      <Icon name="verified" />
      {t("Verified")}
    </span>
  ) : null;
}
