import { Confirm } from "./Dialog.tsx";
import { useLive } from "./live.ts";

/** LogoutDialog asks before this browser forgets what it keeps. */
export function LogoutDialog({ close, leave }: { close: () => void; leave: () => void }) {
  const live = useLive("outbox");
  const waiting = live.client.conversations().reduce((n, c) => n + live.client.drafts(c.id).filter((d) => d.status !== "sent").length, live.uploads.count);
  const text = waiting === 0
    ? "Your conversations will be removed from this browser. They will be available when you log in again."
    : `${waiting === 1 ? "1 unsent message" : `${waiting} unsent messages`} will be lost if you log out.`;
  return <Confirm title="Log out?" text={text} action="Log out" close={close} act={leave} />;
}
