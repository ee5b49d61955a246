// Puts the text of an encrypted message into its notification.
import type { Message } from "../api.js";
import type { Client } from "../client.js";
import { withoutBidiControls } from "../text/characters.js";
import { plainText } from "../text/formatting.js";
import type { NotificationTexts, PushNotification } from "./host.js";
import { notificationOf } from "./notification.js";
import type { Pauser } from "./pauser.js";

/** FCM gives an app about 10 seconds to handle a message. */
const waitMax = 7_000;
/** In code points. */
const textMax = 500;

/** Implements `HostClient.readNotification`. */
export async function readNotification(
  client: Client,
  pauser: Pauser,
  payload: unknown,
  texts?: NotificationTexts,
): Promise<PushNotification | undefined> {
  const push = notificationOf(payload, texts);
  const withText = (newMessage: string) => notificationOf(payload, { ...texts, newMessage });
  const isGeneric = withText("")?.body !== withText("?")?.body;
  if (!push || !isGeneric || push.user !== client.user) return push;

  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), waitMax);
  });
  // After any failure, the generic wording is better than no notification.
  const message = await pauser.whileConnected(() => Promise.race([fetchMessage(client, push, late), late])).catch(() => undefined);
  clearTimeout(timer);
  const parser = message?.markdown ? await import("../markdown.js").catch(() => undefined) : undefined;
  const plain = parser?.plainMarkdown ?? plainText;
  const text = withoutBidiControls(plain(message?.text ?? message?.caption ?? ""));
  if (!text) return push;
  const points = [...text];
  return withText(points.length > textMax ? points.slice(0, textMax).join("") + "…" : text);
}

/** Returns the notified message, unless the user or the operator has chosen to hide its text. */
async function fetchMessage(client: Client, { conversation: id, seq }: PushNotification, late: Promise<undefined>) {
  const { registered } = await client.push.settings();
  if (registered?.hidePreview) return undefined;
  await synced(client, id, seq, late);
  if (!client.conversation(id)?.encrypted) return undefined;
  const { items } = await client.history(id, { before: seq + 1, limit: 1 });
  return items.find((item): item is Message => item.type === "message" && item.seq === seq);
}

/** Waits until the device knows of a sequence. */
async function synced(client: Client, id: string, seq: number, late: Promise<undefined>): Promise<void> {
  let stop = () => {};
  const known = new Promise<void>((resolve) => {
    const check = () => {
      if ((client.conversation(id)?.last ?? 0) >= seq) resolve();
    };
    stop = client.on("conversation", check);
    check();
  });
  await Promise.race([known, late]);
  stop();
}
