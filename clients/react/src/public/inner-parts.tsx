// The pieces of the built-in design, for use in slots.
import { useContext, type MouseEvent, type ReactNode } from "react";
import type { Conversation, UserId } from "@parleychat/client";
import { t, useLanguage } from "../base/i18n.ts";
import { ConversationMenu } from "../conversation/ConversationMenu.tsx";
import { RowPartsContext, type RowParts } from "../messages/row-parts.ts";
import { useProvided } from "../state/live.ts";
import { Text } from "../text/Text.tsx";
import { Avatar as BuiltInAvatar } from "../ui/Avatar.tsx";
import { CallPart } from "../ui/CallPart.tsx";
import { Icon } from "../ui/Icon.tsx";
import { CloseMenu } from "../ui/Menu.tsx";
import { BuiltIn, EnclosingSlots } from "../ui/parts.tsx";
import { Root } from "./Root.tsx";

/** Styled applies the style sheet, in a slot or anywhere else in the app's page. */
function Styled({ children }: { children: ReactNode }) {
  const inSlot = useContext(EnclosingSlots).length > 0;
  return inSlot ? <BuiltIn>{children}</BuiltIn> : <Root kind="part">{children}</Root>;
}

function useRowParts(name: string): RowParts {
  const parts = useContext(RowPartsContext);
  if (!parts) throw new Error(`<${name}> must be rendered inside the Message or PendingMessage slot.`);
  return parts;
}

/** The row's quote, text, card and files, without a bubble. It gives the row its menu. */
export function MessageContent() {
  return (
    <BuiltIn>
      <div className="bubble flat">{useRowParts("MessageContent").content}</div>
    </BuiltIn>
  );
}

/** The row's time, its delivery status, and whether it was edited. */
export function MessageTime() {
  return (
    <BuiltIn>
      <span className="flat-time">{useRowParts("MessageTime").time}</span>
    </BuiltIn>
  );
}

/** The row's reactions and read receipts, or why it was not sent, with buttons to resend and discard it. */
export function MessageFooter() {
  return (
    <BuiltIn>
      <div className="flat-footer">{useRowParts("MessageFooter").footer}</div>
    </BuiltIn>
  );
}

/** Any text, with the formatting and links that it would have in a message. */
export function FormattedText({ text, markdown }: { text: string; markdown?: boolean | undefined }) {
  return (
    <Styled>
      <div className="bubble flat">
        <Text text={text} markdown={markdown} />
      </div>
    </Styled>
  );
}

/** The props of `Avatar`. Set either `user` or `conversation`. */
export interface AvatarProps {
  user?: UserId | undefined;
  conversation?: Conversation | undefined;
  /** 32 or 40 pixels. Default: `medium`. */
  size?: "small" | "medium" | undefined;
}

/** The picture or initials of a user or a conversation. */
export function Avatar({ user = "", conversation, size = "medium" }: AvatarProps) {
  const live = useProvided("people");
  if (!live) return null;
  const face = conversation ? live.face(conversation) : { ...live.person(user), id: user };
  return (
    <Styled>
      <BuiltInAvatar {...face} size={size} />
    </Styled>
  );
}

/** The props of `IconButton`. */
export interface IconButtonProps {
  /** The name for screen readers. */
  label: string;
  /** Without it nothing is rendered, so a slot can pass an action that may be undefined. */
  onClick: ((event: MouseEvent<HTMLButtonElement>) => void) | undefined;
  /** The icon, such as an SVG element. */
  children: ReactNode;
}

/** A round button like those in the headers and beside the input. */
export function IconButton({ label, onClick, children }: IconButtonProps) {
  if (!onClick) return null;
  return (
    <Styled>
      <button type="button" className="icon-button" aria-label={label} onClick={onClick}>
        {children}
      </button>
    </Styled>
  );
}

/** The header's button that leads back to the list. Pass it the slot's `back`. */
export function BackButton({ onClick }: Pick<IconButtonProps, "onClick">) {
  useLanguage();
  return (
    <IconButton label={t("Back to chats")} onClick={onClick}>
      <Icon name="back" />
    </IconButton>
  );
}

/** The header's button that opens a conversation's menu. Pass it the slot's props of the same names. */
export function ConversationMenuButton({
  conversation,
  openDetails,
}: {
  conversation: Conversation;
  openDetails?: (() => void) | undefined;
}) {
  return (
    <Styled>
      <ConversationMenu conversation={conversation} details={openDetails} />
    </Styled>
  );
}

/** The header's buttons that start a call. They appear only while `Calls` is mounted. */
export function CallButtons({ conversation }: { conversation: Conversation }) {
  return (
    <Styled>
      <CallPart part="Buttons" conversation={conversation} />
    </Styled>
  );
}

/** The props of `MenuItem`. */
export interface MenuItemProps {
  /** Called after the menu closes. Without it nothing is rendered. */
  onClick: (() => void) | undefined;
  icon?: ReactNode;
  /** Shows the item in red. */
  danger?: boolean | undefined;
  children: ReactNode;
}

/** An item for the MessageMenu and ConversationMenu slots. */
export function MenuItem({ onClick, icon, danger, children }: MenuItemProps) {
  const close = useContext(CloseMenu);
  if (!onClick) return null;
  const choose = () => {
    close?.();
    onClick();
  };
  return (
    <Styled>
      <button type="button" role="menuitem" tabIndex={-1} className={danger ? "danger" : undefined} onClick={choose}>
        <span className="icon app-icon" aria-hidden="true">
          {icon}
        </span>
        <span>{children}</span>
      </button>
    </Styled>
  );
}
