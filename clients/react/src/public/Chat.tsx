import { useState } from "react";
import type { ConversationId } from "@parleychat/client";
import { useConversationId } from "../state/use-conversation-id.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { Menu, MenuItem } from "../ui/Menu.tsx";
import type { DialogName } from "../list/ConversationList.tsx";
import { Panes } from "../shell/Panes.tsx";
import { Root, WhenOpen, type StyleProps } from "./Root.tsx";

/** The props of `Chat` and `ConversationList`. */
export interface ChatProps extends StyleProps {
  /** The open conversation, or null for none. Without this prop, the component keeps track of it. */
  conversation?: string | null | undefined;
  /** Called when the user opens or closes a conversation. */
  onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
}

/** A whole chat: the list, the open conversation and its details. Below 760 pixels it shows one at a time. */
export const Chat = (props: ChatProps) => <Routed {...props} listOnly={false} />;

/** The user's conversations, with search and the buttons that start new ones. */
export const ConversationList = (props: ChatProps) => <Routed {...props} listOnly />;

function Routed({ conversation, onConversationChange, listOnly, ...style }: ChatProps & { listOnly: boolean }) {
  const [own, setOwn] = useState<ConversationId | null>(null);
  const [detailsOf, setDetailsOf] = useState<ConversationId | null>(null);
  const chosen = useConversationId(conversation).id;
  const open = conversation === undefined ? own : chosen || null;
  const go = (id: ConversationId | null) => {
    if (id === open) return;
    setOwn(id);
    setDetailsOf(null);
    onConversationChange?.(id);
  };
  const route = { open, go, details: open !== null && detailsOf === open, setDetails: (on: boolean) => setDetailsOf(on ? open : null) };
  return (
    <Root kind={listOnly ? "list" : "chat"} {...style}>
      <WhenOpen>
        <Panes route={route} listOnly={listOnly} logo={<Icon name="chat" />} menu={(show) => <ListMenu show={show} />} />
      </WhenOpen>
    </Root>
  );
}

function ListMenu({ show }: { show: (dialog: DialogName) => void }) {
  const { canEncrypt } = useLive("connection");
  return (
    <Menu label={t("Menu")}>
      {(close) => (
        <>
          <MenuItem
            icon="people"
            act={() => {
              close();
              show("group");
            }}
          >
            {t("New group")}
          </MenuItem>
          <MenuItem
            icon="person"
            act={() => {
              close();
              show("profile");
            }}
          >
            {t("Your profile")}
          </MenuItem>
          {canEncrypt && (
            <MenuItem
              icon="devices"
              act={() => {
                close();
                show("devices");
              }}
            >
              {t("Your devices")}
            </MenuItem>
          )}
          {canEncrypt && (
            <MenuItem
              icon="key"
              act={() => {
                close();
                show("backup");
              }}
            >
              {t("Encrypted backup")}
            </MenuItem>
          )}
        </>
      )}
    </Menu>
  );
}
