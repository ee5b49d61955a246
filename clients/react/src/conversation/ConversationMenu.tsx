import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { isUnread, totalUnread } from "../base/waiting.ts";
import { Menu, MenuItem } from "../ui/Menu.tsx";
import { mutedNow, muteFor } from "../base/mute.ts";
import { attempt, toast } from "../ui/Toasts.tsx";
import { nounOf } from "../base/noun.ts";
import { Part } from "../ui/parts.tsx";

/** ConversationMenu is what one may do with a conversation as a whole. */
export function ConversationMenu({ conversation: c, details, chooseDate }: { conversation: Conversation; details: (() => void) | undefined; chooseDate?: () => void }) {
  return (
    <Menu label={t("Conversation menu")}>
      {(close) => (
        <Part part="ConversationMenu" conversation={c}>
          {details && <MenuItem icon={c.kind === "direct" ? "person" : c.kind === "group" ? "people" : "channel"} act={() => { close(); details(); }}>{detailsTitle(c)}</MenuItem>}
          {chooseDate && <MenuItem icon="calendar" act={() => { close(); chooseDate(); }}>{t("Jump to date")}</MenuItem>}
          <ConversationActions conversation={c} close={close} />
        </Part>
      )}
    </Menu>
  );
}

export const detailsTitle = (c: Conversation): string => ({ direct: t("Contact details"), group: t("Group details"), channel: t("Channel details"), chat: t("Chat details") })[nounOf(c)];

/** ConversationActions change how the user has a conversation in his list. */
export function ConversationActions({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const live = useLive();
  const { client } = live;
  const muted = !!mutedNow(c);
  const go = (work: () => Promise<unknown>) => () => { close(); void attempt(work()); };
  const markRead = async () => {
    if (totalUnread(c) > 0) await client.markRead(c.id, c.last);
    if (c.markedUnread) await client.markUnread(c.id, false);
  };
  const archive = async () => {
    await client.archive(c.id, !c.archived);
    toast(c.archived ? t("Unarchived") : t("Archived"));
  };
  return (
    <>
      {!c.archived && <MenuItem icon="pin" act={go(() => client.pin(c.id, !c.pinned))}>{c.pinned ? t("Unpin") : t("Pin")}</MenuItem>}
      <MenuItem icon={muted ? "bell" : "muted"} act={go(() => client.mute(c.id, muted ? null : muteFor("always")))}>{muted ? t("Unmute") : t("Mute")}</MenuItem>
      <MenuItem icon="envelope" act={go(isUnread(c) ? markRead : () => client.markUnread(c.id, true))}>{isUnread(c) ? t("Mark as read") : t("Mark as unread")}</MenuItem>
      <MenuItem icon="archive" act={go(archive)}>{c.archived ? t("Unarchive") : t("Archive")}</MenuItem>
    </>
  );
}
