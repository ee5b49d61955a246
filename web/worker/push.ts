// Push messages, and clicks on notifications.
import type { PushContent } from "../../clients/js/src/api.ts";
import { fragmentOf, setBadge, Tray, type NoticeData, type WorkerMessage } from "../src/tray.ts";
import { endRinging, limitRinging } from "./ringing.ts";
import { isPage } from "./shell.ts";

declare const self: ServiceWorkerGlobalScope;

const tray = new Tray(self.registration);

/** Shows, replaces or removes a notification. */
export async function onPush(data: PushMessageData | null): Promise<void> {
  const content = parse(data);
  const owner = await tray.owner().catch(() => undefined);
  if (owner === null)
    void subscription()
      .then((s) => s?.unsubscribe())
      .catch(() => undefined); // a sign-out was interrupted
  if (!content || content.user !== owner?.user) {
    if (content?.type !== "clear") return tray.showGeneric(owner?.texts?.generic);
  } else {
    const { seq, thread, call, title, body, unread = 1, total = unread } = content;
    const about = {
      account: owner.account,
      conversation: content.conversation.replaceAll("-", "").toLowerCase(),
      seq,
      ...(thread ? { thread } : {}),
      ...(call && { call: true }),
    };
    if (content.ring_end && content.type === "message") {
      const note = owner.callTexts?.[content.ring_end] ?? body ?? "";
      await endRinging(about, title || (await tray.appName()), note, content.ring_end === "missed");
      return setBadge(content.badge);
    }
    const { one, many } = owner.texts ?? { one: "New message", many: "{count} new messages" };
    const callText = call && (owner.callTexts?.[call === "video" ? call : "voice"] ?? body);
    const text = callText || (owner.previews && body) || (total > 1 ? many.replace("{count}", String(total)) : one);
    const current =
      content.type === "clear" ? await tray.clear(about) : await tray.show(about, title || (await tray.appName()), text, true);
    if (current && call) limitRinging(about, content.ring_ms);
    if (current) await setBadge(content.badge);
    if (current && content.type === "message") return;
  }
  // Safari withdraws the permission after pushes that show nothing.
  if ((await subscription())?.endpoint.startsWith("https://web.push.apple.com/")) await tray.flash();
}

const subscription = async (): Promise<PushSubscription | null> => self.registration.pushManager?.getSubscription().catch(() => null);

function parse(data: PushMessageData | null): PushContent | undefined {
  try {
    const c = data?.json() as PushContent;
    const valid =
      (c.type === "message" || c.type === "clear") &&
      /^[0-9a-f]{32}$/i.test(c.conversation.replaceAll("-", "")) &&
      [c.user, c.title ?? "", c.body ?? ""].every((text) => typeof text === "string") &&
      [c.seq, c.badge, c.unread ?? 0, c.total ?? 0, c.thread ?? 0].every((n) => Number.isSafeInteger(n) && n >= 0);
    return valid ? c : undefined;
  } catch {
    return undefined;
  }
}

/** Shows the conversation in a tab of the notification's user, or in a new window. */
export async function onClick(notification: Notification): Promise<void> {
  notification.close();
  const about = notification.data as NoticeData | null;
  const all = await tabs();
  const accounts = await Promise.all(all.map(accountOf));
  const tab = about ? (all[accounts.indexOf(about.account)] ?? all[accounts.indexOf(undefined)]) : all[0];
  if (!tab) return void (await self.clients.openWindow(self.registration.scope + (about ? fragmentOf(about) : "")));
  if (about) tab.postMessage({ type: "open", conversation: about.conversation, thread: about.thread } satisfies WorkerMessage);
  await tab.focus();
}

/** Asks a tab whose it is. A frozen one does not answer, and a click allows focusing only briefly. */
function accountOf(tab: WindowClient): Promise<string | undefined> {
  return new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = (e: MessageEvent<string>) => resolve(e.data);
    tab.postMessage({ type: "account" } satisfies WorkerMessage, [port2]);
    setTimeout(() => resolve(undefined), 300);
  });
}

/** Replaces an expired subscription. The worker has no token, so a page must register the new
 * one: an open page at once, and otherwise the next that starts. */
export async function onSubscriptionChange({ oldSubscription, newSubscription }: PushSubscriptionChangeEvent): Promise<void> {
  if (!(await tray.owner())) return;
  if (oldSubscription && !newSubscription) await self.registration.pushManager.subscribe(oldSubscription.options).catch(() => undefined);
  for (const tab of await tabs()) tab.postMessage({ type: "resubscribe" } satisfies WorkerMessage);
}

/** The messenger's windows, the most recently focused first. */
async function tabs(): Promise<WindowClient[]> {
  const all = await self.clients.matchAll({ type: "window", includeUncontrolled: true });
  return all.filter((tab) => isPage(tab.url));
}
