import { type ConversationId } from "@parleychat/client";
import { type HostClient, type NotificationTexts, type PushNotification } from "@parleychat/client/host";
export declare const notificationOf: (push: unknown, texts?: NotificationTexts) => PushNotification | undefined;
export interface PresentOptions {
    readonly texts?: NotificationTexts;
    readonly channelId?: string;
    readonly client?: HostClient | null;
}
export declare function presentNotification(push: unknown, { texts, channelId, client }?: PresentOptions): Promise<boolean>;
export declare function setBadge(count: number): Promise<void>;
interface Shown {
    readonly identifier: string;
    readonly conversation: ConversationId;
    readonly seq: number;
}
export declare function dismiss(matches: (shown: Shown) => boolean): Promise<void>;
export {};
