import type { UserId } from "@parleychat/client";
import { hueOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";

/** SenderName starts a room's row, by default the user's own. It has no picture, because each viewer would have to ask for its URL. */
export function SenderName({ user: sender, staff }: { user?: UserId; staff: boolean | undefined }) {
  const live = useLive();
  const { user, name } = live.person(sender ?? live.client.user);
  return (
    <>
      <bdi className={staff ? "from staff" : `from hue-${hueOf(user)}`}>{name}</bdi>
      {staff && <span className="hidden-text"> ({t("admin")})</span>}{" "}
    </>
  );
}
