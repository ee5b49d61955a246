export type { NotificationTexts, PushNotification } from "@parleychat/client/host";
export { notificationOf, presentNotification, type PresentOptions } from "./notifications.ts";
export { usePush, type PushOptions, type PushState } from "./use-push.ts";
