import { useState } from "preact/hooks";
import type { Conversation, UserId } from "@parleychat/client";
import { Avatar } from "./Avatar.tsx";
import { DevicesDialog } from "./DevicesDialog.tsx";
import { Dialog } from "./Dialog.tsx";
import { Icon } from "./Icon.tsx";
import { useLive } from "./live.ts";
import { membersOf } from "./people.ts";
import { attempt } from "./Toasts.tsx";
import { useSafetyNumber } from "./use-encryption.ts";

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
    <Dialog title={other === undefined ? "Safety numbers" : "Safety number"} close={close} flush>
      {own && (
        <>
          <p class="lead padded">Your devices changed, and with them all your safety numbers. If you don’t recognize a device, log it out.</p>
          <button class="option accent" onClick={() => showDevices(true)}><Icon name="devices" /><span>Review your devices</span></button>
        </>
      )}
      {other !== undefined ? <Comparison key={other} conversation={c} user={other} /> : (
        <>
          <p class="lead padded">You have one safety number with each member. Choose a member to compare it.</p>
          <ul>
            {membersOf(c, live).map((p) => (
              <li key={p.user}>
                <button class="option" onClick={() => choose(p.user)}>
                  <Avatar id={p.user} name={p.name} picture={p.picture} size="medium" />
                  <span class="one-line"><bdi>{p.name}</bdi>{p.name !== p.user && <small class="one-line">{p.user}</small>}</span>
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

const refusals = { too_late: "The safety number has just changed. Compare it again." };

function Comparison({ conversation: c, user }: { conversation: Conversation; user: UserId }) {
  const live = useLive("people");
  const safety = useSafetyNumber(c, user);
  const name = <b><bdi>{live.name(user)}</bdi></b>;
  if (safety === undefined) return <div class="padded"><span class="spinner" /></div>;
  if (!safety) return <p class="lead padded">There is no safety number with {name} at the moment. It needs a device of each of you in this conversation.</p>;
  const { encryption } = live.client;
  const toggle = () => attempt(safety.verified ? encryption.unverify(c.id, user) : encryption.verify(c.id, user, safety.number), refusals);
  return (
    <>
      <p class="lead padded">Compare this number with the one that {name} sees, in person or on a call. If they match, no one has replaced your keys or theirs.</p>
      <ol class="safety-number" role="list" dir="ltr" translate={false} aria-label="Safety number" aria-live="polite">
        {safety.number.split(" ").map((group, i) => <li key={i}><span aria-hidden="true">{group}</span><span class="hidden-text">{[...group].join(" ")}</span></li>)}
      </ol>
      <button class="option" role="switch" aria-checked={safety.verified} onClick={toggle}>
        <Icon name="verified" /><span>Mark as verified<small>Until either of you adds or removes a device</small></span><span class="toggle" />
      </button>
    </>
  );
}

/** Marks a member whose current safety number the user has verified. */
export function Verified({ conversation, user }: { conversation: Conversation; user: UserId }) {
  return useSafetyNumber(conversation, user)?.verified ? <span class="verified"><Icon name="verified" />Verified</span> : null;
}
