import { useState } from "react";
import type { Conversation, UserId } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { DevicesDialog } from "../devices/DevicesDialog.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { membersOf } from "../people/people.ts";
import { SafetyComparison } from "./SafetyComparison.tsx";
import { UnverifiedNotice } from "./UnverifiedNotice.tsx";
import { Verified } from "./Verified.tsx";
import { UserIdLine } from "../people/UserIdLine.tsx";

interface Props {
  conversation: Conversation;
  /** The member to verify. Without one, or for the user's own devices, a group lists its members. */
  user?: UserId | undefined;
  close: () => void;
}

/** Shows safety numbers to compare, and marks them as verified. */
export function VerifyDialog({ conversation: c, user, close }: Props) {
  const live = useLive("people");
  const [chosen, choose] = useState<UserId | null>(null);
  const [devices, showDevices] = useState(false);
  const own = user === live.client.user;
  const other = c.peer?.user ?? (own ? undefined : user);
  return (
    <Dialog title={other === undefined ? t("Safety numbers") : t("Safety number")} close={close} flush>
      {own && (
        <>
          <p className="lead padded">
            {t(
              "Your devices or your account key changed, and with them your safety numbers. " +
                "Link a device that is yours, and log out any that you don’t recognize.",
            )}
          </p>
          <button className="option accent" onClick={() => showDevices(true)}>
            <Icon name="devices" />
            <span>{t("Review your devices")}</span>
          </button>
        </>
      )}
      {other !== undefined ? (
        <SafetyComparison key={other} conversation={c} user={other} />
      ) : (
        <>
          <p className="lead padded">{t("You have one safety number with each member. Choose a member to compare it.")}</p>
          <UnverifiedNotice conversation={c} />
          <ul>
            {membersOf(c.members, live).map((p) => (
              <li key={p.user}>
                <button className="option" onClick={() => choose(p.user)}>
                  <Avatar id={p.user} name={p.name} picture={p.picture} size="medium" />
                  <span className="one-line">
                    <bdi>{p.name}</bdi>
                    <UserIdLine person={p} />
                  </span>
                  <Verified conversation={c} user={p.user} />
                </button>
              </li>
            ))}
          </ul>
        </>
      )}
      {chosen !== null && <VerifyDialog conversation={c} user={chosen} close={() => choose(null)} />}
      {devices && <DevicesDialog close={() => showDevices(false)} />}
    </Dialog>
  );
}
