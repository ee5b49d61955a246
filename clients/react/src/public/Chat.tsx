import { useState, type ReactNode } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { useConversationId } from "../state/use-conversation-id.ts";
import { t } from "../base/i18n.ts";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { Menu, MenuItem } from "../ui/Menu.tsx";
import type { DialogName } from "../list/ConversationList.tsx";
import { Panes } from "../shell/Panes.tsx";
import { Root, WhenOpen, type StyleProps } from "./Root.tsx";
import { useFeatures } from "../state/features.ts";
import { useMayCreate } from "../state/use-may-create.ts";
import type { ThreadTarget } from "../base/thread.ts";

/** The props of `Chat` and `ConversationList`. */
export interface ChatProps extends StyleProps {
  /** The open conversation, or null for none. Without this prop, the component keeps track of it. */
  conversation?: string | null | undefined;
  /** Called when the user opens or closes a conversation. */
  onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
  /** Lists and searches only the conversations for which it returns true. */
  filter?: ((conversation: Conversation) => boolean) | undefined;
  /** The height of the list's rows in pixels, for a `ConversationRow` slot. Default: 72. */
  rowHeight?: number | undefined;
}

/** A whole chat: the list, the open conversation and its details. Below 760 pixels it shows one at a time. */
export const Chat = (props: ChatProps) => <Routed {...props} listOnly={false} />;

/** The user's conversations, with search and the buttons that start new ones. */
export const ConversationList = (props: ChatProps) => <Routed {...props} listOnly />;

function Routed({ conversation, onConversationChange, listOnly, filter, rowHeight, ...style }: ChatProps & { listOnly: boolean }) {
  if (rowHeight !== undefined && !(Number.isFinite(rowHeight) && rowHeight >= 16))
    throw new RangeError(`rowHeight must be a number of at least 16 pixels, not ${JSON.stringify(rowHeight)}.`);
  const [own, setOwn] = useState<ConversationId | null>(null);
  const [detailsOf, setDetailsOf] = useState<ConversationId | null>(null);
  const [thread, setThread] = useState<ThreadTarget | null>(null);
  const chosen = useConversationId(conversation).id;
  const open = conversation === undefined ? own : chosen || null;
  const go = (id: ConversationId | null) => {
    if (id === open) return;
    setOwn(id);
    setDetailsOf(null);
    setThread(null);
    onConversationChange?.(id);
  };
  const route = {
    open,
    go,
    thread,
    setThread,
    details: open !== null && detailsOf === open,
    setDetails: (on: boolean) => setDetailsOf(on ? open : null),
  };
  return (
    <Root kind={listOnly ? "list" : "chat"} {...style}>
      <WhenOpen>
        <Panes
          route={route}
          listOnly={listOnly}
          filter={filter}
          rowHeight={rowHeight}
          logo={<Icon name="chat" />}
          menu={(show, listActions) => <ListMenu show={show} listActions={listActions} />}
        />
      </WhenOpen>
    </Root>
  );
}

function ListMenu({ show, listActions }: { show: (dialog: DialogName) => void; listActions: ReactNode }) {
  const { canEncrypt } = useLive("connection");
  const offers = useFeatures();
  const mayCreate = useMayCreate();
  if (!mayCreate && !offers("profile") && !canEncrypt && !listActions) return null;
  return (
    <Menu label={t("Menu")}>
      {(close) => {
        const item = (dialog: DialogName, icon: IconName, text: string) => (
          <MenuItem
            icon={icon}
            act={() => {
              close();
              show(dialog);
            }}
          >
            {text}
          </MenuItem>
        );
        return (
          <>
            {mayCreate && item("group", "people", t("New group"))}
            {listActions}
            {offers("profile") && item("profile", "person", t("Your profile"))}
            {canEncrypt && item("devices", "devices", t("Your devices"))}
            {canEncrypt && item("backup", "key", t("Encrypted backup"))}
          </>
        );
      }}
    </Menu>
  );
}
