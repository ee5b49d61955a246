import type { Conversation } from "@parleychat/client";
import { useLive } from "./live.ts";
import { Menu, MenuItem } from "./Menu.tsx";
import { mutedNow, muteFor } from "./mute.ts";
import { attempt, toast } from "./Toasts.tsx";

/** ConversationMenu is what one may do with a conversation as a whole. */
export function ConversationMenu({ conversation: c, details }: { conversation: Conversation; details: () => void }) {
  return (
    <Menu label="Conversation menu">
      {(close) => (
        <>
          <MenuItem icon={c.kind === "direct" ? "person" : c.kind === "group" ? "people" : "channel"} act={() => { close(); details(); }}>{detailsTitle[c.kind]}</MenuItem>
          <ConversationActions conversation={c} close={close} />
        </>
      )}
    </Menu>
  );
}

export const detailsTitle = { direct: "Contact details", group: "Group details", channel: "Channel details" } as const;

/** ConversationActions change how the user has a conversation in his list. */
export function ConversationActions({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const live = useLive();
  const { client } = live;
  const muted = !!mutedNow(c);
  const go = (work: () => Promise<unknown>) => () => { close(); void attempt(work()); };
  const archive = async () => {
    await client.archive(c.id, !c.archived);
    toast(c.archived ? "Unarchived" : "Archived");
  };
  return (
    <>
      {!c.archived && <MenuItem icon="pin" act={go(() => client.pin(c.id, !c.pinned))}>{c.pinned ? "Unpin" : "Pin"}</MenuItem>}
      <MenuItem icon={muted ? "bell" : "muted"} act={go(() => client.mute(c.id, muted ? null : muteFor("always")))}>{muted ? "Unmute" : "Mute"}</MenuItem>
      <MenuItem icon="envelope" act={go(() => client.markUnread(c.id, !c.markedUnread))}>{c.markedUnread ? "Mark as read" : "Mark as unread"}</MenuItem>
      <MenuItem icon="archive" act={go(archive)}>{c.archived ? "Unarchive" : "Archive"}</MenuItem>
    </>
  );
}
