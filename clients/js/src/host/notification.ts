// Turns a push payload into what the app displays. clients/conformance/notifications.json has test vectors.
import type { NotificationTexts, PushNotification } from "./host.js";

const NEW_MESSAGE = "New message";
const OPEN_APP = "Open the app to receive encrypted messages";
const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** Providers allow 4,096 bytes. */
const payloadMax = 16_384;

const isCount = (n: unknown): n is number => Number.isSafeInteger(n) && (n as number) >= 0;
const textOf = (value: unknown): string => (typeof value === "string" ? value : "");

/**
 * Returns what to do for an FCM data map or an APNs `userInfo`, or undefined if it is not a valid notification of Parley.
 * It opens no store and uses no network.
 */
export function notificationOf(payload: unknown, texts: NotificationTexts = {}): PushNotification | undefined {
  const content = contentOf(payload);
  const { type, user, seq, badge } = content;
  const tag = textOf(content.conversation);
  if ((type !== "message" && type !== "clear") || typeof user !== "string" || !uuid.test(tag) || !isCount(seq)) return undefined;
  const common = {
    user,
    seq,
    title: "",
    body: "",
    unread: 0,
    mention: false,
    ...(textOf(content.ring_end) && { ringEnd: textOf(content.ring_end) }),
    ...(isCount(badge) && content.badge_partial !== true && { badge }),
  };
  const conversation = tag.replace(/-/g, "");
  if (/^0+$/.test(conversation)) return type === "clear" ? { ...common, action: "badge", conversation: "", tag: "" } : undefined;
  if (type === "clear") return { ...common, action: "remove", conversation, tag };
  const from = textOf(content.from);
  return {
    ...common,
    action: "show",
    conversation,
    tag,
    title: textOf(content.title),
    body: bodyOf(content, texts),
    ...(from && { from }),
    unread: isCount(content.unread) ? content.unread : 0,
    mention: content.mention === true,
    ...(isCount(content.thread) && { thread: content.thread }),
    ...(isCount(content.total) && { total: content.total }),
    ...(textOf(content.call) && isCount(content.ring_ms) && { ring: content.ring_ms, video: content.call === "video" }),
  };
}

function contentOf(payload: unknown): Record<string, unknown> {
  const { parley } = Object(payload) as { parley?: unknown };
  try {
    return Object(typeof parley === "string" && parley.length <= payloadMax ? JSON.parse(parley) : parley) as Record<string, unknown>;
  } catch {
    return {};
  }
}

/** The server's generic wording is alone in the body, or follows the author's name in a group. */
function bodyOf(content: Record<string, unknown>, { newMessage = NEW_MESSAGE, openApp = OPEN_APP }: NotificationTexts): string {
  const body = textOf(content.body) || NEW_MESSAGE;
  for (const prefix of ["", textOf(content.from_name) + ": "]) {
    if (body === prefix + NEW_MESSAGE) return prefix + newMessage;
    if (body === prefix + OPEN_APP) return prefix + openApp;
  }
  return body;
}
