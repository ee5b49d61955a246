import { type MouseEvent, type ReactNode } from "react";
import type { Conversation, UserId } from "@parleychat/client";
export declare function MessageContent(): import("react").JSX.Element;
export declare function MessageTime(): import("react").JSX.Element;
export declare function MessageFooter(): import("react").JSX.Element;
export declare function FormattedText({ text, markdown }: {
    text: string;
    markdown?: boolean | undefined;
}): import("react").JSX.Element;
export interface AvatarProps {
    user?: UserId | undefined;
    conversation?: Conversation | undefined;
    size?: "small" | "medium" | undefined;
}
export declare function Avatar({ user, conversation, size }: AvatarProps): import("react").JSX.Element | null;
export interface IconButtonProps {
    label: string;
    onClick: ((event: MouseEvent<HTMLButtonElement>) => void) | undefined;
    children: ReactNode;
}
export declare function IconButton({ label, onClick, children }: IconButtonProps): import("react").JSX.Element | null;
export declare function BackButton({ onClick }: Pick<IconButtonProps, "onClick">): import("react").JSX.Element;
export declare function ConversationMenuButton({ conversation, openDetails, }: {
    conversation: Conversation;
    openDetails?: (() => void) | undefined;
}): import("react").JSX.Element;
export declare function CallButtons({ conversation }: {
    conversation: Conversation;
}): import("react").JSX.Element;
export interface MenuItemProps {
    onClick: (() => void) | undefined;
    icon?: ReactNode;
    danger?: boolean | undefined;
    children: ReactNode;
}
export declare function MenuItem({ onClick, icon, danger, children }: MenuItemProps): import("react").JSX.Element | null;
