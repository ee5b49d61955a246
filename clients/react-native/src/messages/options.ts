import type { Attachment, Message, UserId } from "@parleychat/client";
import type { LocalFile } from "@parleychat/client/host";
import { createContext } from "react";

/** An item of a message's menu. */
export interface MenuItem {
  label: string;
  onPress: () => void;
}

/** What an app can add to the messages of a conversation. */
export interface MessageOptions {
  /** Returns more items for a message's menu, such as Report. */
  menuItems?: ((message: Message) => readonly MenuItem[]) | undefined;
  /** Opens a downloaded video, recording or document, in place of the system's viewer. */
  onOpenFile?: ((file: LocalFile, attachment: Attachment) => void | Promise<void>) | undefined;
  /** Adds a Verify button to the notices that a member's keys or devices have changed. */
  onVerify?: ((user: UserId) => void) | undefined;
}

export const OptionsContext = createContext<MessageOptions>({});
