import { useContext, useState } from "react";
import type { Conversation, Message } from "@parleychat/client";
import type { Act } from "../state/actions.ts";
import { MessageLinkContext } from "../state/message-link.ts";
import { copyText } from "./copy.ts";
import { t } from "../base/i18n.ts";
import type { IconName } from "../ui/Icon.tsx";
import { Part } from "../ui/parts.tsx";
import type { MessageActions } from "../ui/slots.ts";
import { FloatingMenu, MenuItem, type Place } from "../ui/Menu.tsx";
import { EmojiPicker } from "../ui/on-demand.tsx";
import { QuickReactions } from "../reactions/QuickReactions.tsx";
import { openThreadText } from "../threads/thread-texts.ts";

interface Props {
  conversation: Conversation;
  message: Message;
  at: Place;
  emoji: boolean; // begin with all emoji
  actions: MessageActions;
  act: Act;
  close: () => void;
}

/** MessageMenu is what one may do with a message. */
export function MessageMenu({ conversation: c, message: m, at, emoji, actions, act, close }: Props) {
  const [picking, setPicking] = useState(emoji);
  const link = useContext(MessageLinkContext);
  const doing: Act = (what, m, e) => {
    close();
    act(what, m, e);
  };
  const item = (action: (() => void) | undefined, icon: IconName, text: string, danger = false) =>
    action && (
      <MenuItem
        icon={icon}
        danger={danger}
        act={() => {
          close();
          action();
        }}
      >
        {text}
      </MenuItem>
    );
  const mine = m.reactions.find((r) => r.mine)?.emoji;
  if (picking) return <EmojiPicker at={at} mine={mine} choose={(e) => act("react", m, e === mine ? "" : e)} close={close} />;
  return (
    <FloatingMenu label={t("Message options")} at={at} close={close}>
      <Part part="MessageMenu" message={m} conversation={c} actions={actions}>
        {actions.react && <QuickReactions item message={m} act={doing} more={() => setPicking(true)} />}
        {item(actions.reply, "reply", t("Reply"))}
        {item(actions.openThread, "thread", openThreadText(m))}
        {item(actions.copy, "copy", t("Copy text"))}
        {link && !m.deleted && item(() => copyText(link(m)), "link", t("Copy link"))}
        {item(actions.forward, "forward", t("Forward"))}
        {item(actions.edit, "pencil", t("Edit"))}
        {item(actions.pin, "pin", t("Pin"))}
        {item(actions.unpin, "pin", t("Unpin"))}
        {item(actions.closePoll, "poll", t("Close poll"))}
        {item(actions.select, "check", t("Select"))}
        {m.reactions.length > 0 && item(() => act("who", m), "smile", t("View reactions"))}
        {item(actions.viewSender, "person", t("View profile"))}
        {item(actions.report, "flag", t("Report"))}
        {item(actions.block, "block", t("Block"))}
        {item(actions.silence, "muted", t("Silence"))}
        {item(actions.ban, "leave", t("Ban"), true)}
        {item(actions.delete, "trash", t("Delete"), true)}
      </Part>
    </FloatingMenu>
  );
}
