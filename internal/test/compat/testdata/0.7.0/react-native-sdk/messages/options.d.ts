import type { Attachment, Message, UserId } from "@parleychat/client";
import type { LocalFile } from "@parleychat/client/host";
export interface MenuItem {
    label: string;
    onPress: () => void;
}
export interface MessageOptions {
    menuItems?: ((message: Message) => readonly MenuItem[]) | undefined;
    onOpenFile?: ((file: LocalFile, attachment: Attachment) => void | Promise<void>) | undefined;
    onVerify?: ((user: UserId) => void) | undefined;
}
export declare const OptionsContext: import("react").Context<MessageOptions>;
