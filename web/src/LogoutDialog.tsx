import { Confirm } from "./Dialog.tsx";
import { useLive } from "./live.ts";

/** LogoutDialog asks before this browser forgets what it keeps. */
export function LogoutDialog({ close, leave }: { close: () => void; leave: () => void }) {
  const live = useLive("outbox");
  const waiting = live.client.conversations().reduce((n, c) => n + live.client.drafts(c.id).filter((d) => d.status !== "sent").length, live.uploads.count);
  const keys = live.client.conversations().some((c) => c.encrypted)
    ? " Your encryption keys will be deleted, and your encrypted messages will be permanently lost on this device. Logging in again won’t bring them back." : "";
  const text = waiting === 0
    ? `Your conversations will be removed from this browser.${keys || " They will be available when you log in again."}`
    : `${waiting === 1 ? "1 unsent message" : `${waiting} unsent messages`} will be lost if you log out.${keys}`;
  return <Confirm title="Log out?" text={text} action="Log out" close={close} act={leave} />;
}
