import { useState } from "react";
import type { Conversation, Message } from "@parleychat/client";
import type { Act, Action } from "../state/actions.ts";
import { attachedOf } from "../uploads/attached.ts";
import { t } from "../base/i18n.ts";
import type { IconName } from "../ui/Icon.tsx";
import { may } from "../base/may.ts";
import { FloatingMenu, MenuItem, type Place } from "../ui/Menu.tsx";
import { EmojiPicker } from "../ui/on-demand.tsx";
import { QuickReactions } from "../reactions/QuickReactions.tsx";

interface Props {
  conversation: Conversation;
  message: Message;
  at: Place;
  emoji: boolean; // begin with all emoji
  act: Act;
  close: () => void;
}

/** MessageMenu is what one may do with a message. */
export function MessageMenu({ conversation: c, message: m, at, emoji, act, close }: Props) {
  const [picking, setPicking] = useState(emoji);
  const doing: Act = (what, m, e) => {
    close();
    act(what, m, e);
  };
  const item = (what: Action, icon: IconName, text: string, danger = false) => (
    <MenuItem icon={icon} danger={danger} act={() => doing(what, m)}>
      {text}
    </MenuItem>
  );
  const mine = m.reactions.find((r) => r.mine)?.emoji;
  if (picking) return <EmojiPicker at={at} mine={mine} choose={(e) => act("react", m, e === mine ? "" : e)} close={close} />;
  return (
    <FloatingMenu label={t("Message options")} at={at} close={close}>
      {may.react(c, m) && <QuickReactions item message={m} act={doing} more={() => setPicking(true)} />}
      {!m.deleted && may.write(c) && item("reply", "reply", t("Reply"))}
      {!m.deleted && (m.text || attachedOf(m).caption) && item("copy", "copy", t("Copy text"))}
      {may.forward(m) && item("forward", "forward", t("Forward"))}
      {may.edit(c, m) && may.write(c) && item("edit", "pencil", t("Edit"))}
      {item("select", "check", t("Select"))}
      {m.reactions.length > 0 && item("who", "smile", t("View reactions"))}
      {!m.own && !m.deleted && item("report", "flag", t("Report"))}
      {item("delete", "trash", t("Delete"), true)}
    </FloatingMenu>
  );
}
