import type { NotificationTexts, PushNotification } from "./host.js";
export declare function notificationOf(payload: unknown, texts?: NotificationTexts): PushNotification | undefined;
