import { normalizeId, type ConversationId } from "@parleychat/client";
import { notificationOf as fromPayload, type HostClient, type NotificationTexts, type PushNotification } from "@parleychat/client/host";
import {
  dismissNotificationAsync,
  getPresentedNotificationsAsync,
  scheduleNotificationAsync,
  setBadgeCountAsync,
} from "expo-notifications";
import { Platform } from "react-native";

/** The parts of expo-notifications' values that lead to the server's payload. */
interface Wrapped {
  notification?: Wrapped | null;
  request?: { trigger?: { payload?: unknown } | null; content?: { data?: unknown } };
  data?: unknown;
}

function payloadOf(value: unknown): unknown {
  const { notification, request, data } = Object(value) as Wrapped;
  if (notification?.request) return payloadOf(notification);
  return request ? (request.trigger?.payload ?? request.content?.data) : (data ?? value);
}

/**
 * Returns what a push means, or undefined if it is not Parley's. It takes a notification, a response or a
 * background task's data from expo-notifications, or else the data of FCM or the user info of APNs.
 */
export const notificationOf = (push: unknown, texts?: NotificationTexts): PushNotification | undefined =>
  fromPayload(payloadOf(push), texts);

/** Options of `presentNotification`. */
export interface PresentOptions {
  readonly texts?: NotificationTexts;
  /** The Android channel, which the app has created. */
  readonly channelId?: string;
  /** Android: the user's client, which fetches and decrypts the text of an encrypted message. */
  readonly client?: HostClient | null;
}

/**
 * Applies the data of a background task: shows a data-only message, removes what was read elsewhere, and sets the badge.
 * It opens no store. Resolves with false if the push is not Parley's.
 */
export async function presentNotification(push: unknown, { texts, channelId, client }: PresentOptions = {}): Promise<boolean> {
  const notification = notificationOf(push, texts);
  if (!notification) return false;
  if ("actionIdentifier" in Object(push)) return true; // Android also runs the task for a tap
  const { action, conversation, tag, seq, badge } = notification;
  if (action === "remove") await dismiss((shown) => shown.conversation === conversation && shown.seq <= seq);
  // The system shows every alert on iOS, and on Android those that have a notification block.
  if (action === "show" && Platform.OS === "android" && !(push as Wrapped).notification) {
    const { title, body } = (await client?.readNotification(payloadOf(push), texts)) ?? notification;
    if ((await presented()).some((shown) => shown.conversation === conversation && shown.seq > seq)) return true; // it was overtaken
    const { parley } = payloadOf(push) as { parley: unknown };
    await scheduleNotificationAsync({
      identifier: tag,
      content: { title, body, data: { parley }, sound: true },
      trigger: channelId ? { channelId } : null,
    });
  }
  if (badge !== undefined) await setBadge(badge);
  return true;
}

/** Android's launchers count the notifications themselves, and there a badge of 0 would remove all of the app's. */
export async function setBadge(count: number): Promise<void> {
  if (Platform.OS === "ios") await setBadgeCountAsync(count);
}

interface Shown {
  readonly identifier: string;
  readonly conversation: ConversationId;
  /** 0 if it is unknown. */
  readonly seq: number;
}

/** Removes those of Parley's notifications that match. */
export async function dismiss(matches: (shown: Shown) => boolean): Promise<void> {
  for (const shown of await presented()) if (matches(shown)) await dismissNotificationAsync(shown.identifier);
}

async function presented(): Promise<Shown[]> {
  return (await getPresentedNotificationsAsync()).flatMap((shown) => {
    const { identifier } = shown.request;
    const known = notificationOf(shown);
    if (known) return { identifier, conversation: known.conversation, seq: known.seq };
    // Of a notification that FCM itself has shown, only the tag is left.
    const tag = /^expo-notifications:.*[?&]tag=([0-9a-f-]{36})(&|$)/.exec(identifier)?.[1];
    return tag ? { identifier, conversation: normalizeId(tag), seq: 0 } : [];
  });
}
