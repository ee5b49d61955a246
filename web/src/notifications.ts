import type { Client, ConversationId } from "@parleychat/client";
import { kept } from "@parleychat/react/src/base/kept.ts";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { alerts, attendedTo } from "@parleychat/react/src/base/waiting.ts";
import { workerTray } from "./service-worker.ts";
import { fragmentOf, type NoticeData, type WorkerMessage } from "./tray.ts";

/** The browser's permission to show notifications. */
export const permission = (): NotificationPermission | "unsupported" =>
  typeof Notification === "function" && isSecureContext ? Notification.permission : "unsupported";

export const notificationsOn = (): boolean => permission() === "granted" && kept.get("notify") === "yes";
export const previewsOn = (): boolean => kept.get("previews") !== "no";

let tone = "yes"; // the setting, in a browser without storage
export const toneOn = (): boolean => (kept.get("tone") ?? tone) === "yes";

export function setTone(on: boolean): void {
  tone = on ? "yes" : "no";
  kept.set("tone", tone);
}

/** askForNotifications turns them on, or off. Browsers ask the user the first time, so call it from a click. */
export async function askForNotifications(on: boolean): Promise<void> {
  if (on && (await Notification.requestPermission()) === "granted") kept.set("notify", "yes");
  else kept.remove("notify");
}

export const setPreviews = (on: boolean): void => (on ? kept.remove("previews") : kept.set("previews", "no"));

/** How many notifications may wait to be shown. Catching up can bring thousands of conversations. */
const waitingMax = 20;

/** Notifications notifies of the messages that reach an open page, and removes notifications,
 * pushed ones too, when their conversation is read. */
export class Notifications {
  private readonly own = new Map<ConversationId, Notification>(); // those shown without the service worker
  private readonly read = new Map<ConversationId, NoticeData>(); // since the last sweep
  private readonly closing = new AbortController();
  private readonly ends: (() => void)[];
  private sweeping: ReturnType<typeof setTimeout> | undefined;
  private waiting = 0;

  constructor(private readonly client: Client, private readonly account: string) {
    void workerTray.then((tray) => tray && navigator.serviceWorker.addEventListener("message", ({ data, ports }: MessageEvent<WorkerMessage>) => {
      if (data.type === "account") ports[0]?.postMessage(account);
      if (data.type === "open") location.hash = fragmentOf(data);
    }, { signal: this.closing.signal }));
    this.ends = [
      client.on("conversation", ({ id }) => this.changed(id)),
      client.on("gone", ({ id }) => this.changed(id)),
      client.on("connection", ({ connection }) => { if (connection.status === "online") this.sweepSoon(); }),
    ];
    this.sweepSoon();
  }

  close(): void {
    this.closing.abort();
    for (const end of this.ends) end();
    for (const n of this.own.values()) n.close();
    clearTimeout(this.sweeping);
  }

  /** show replaces the conversation's notification. */
  async show(conversation: ConversationId, seq: number, title: string, line: string, thread?: number): Promise<void> {
    if (!notificationsOn() || this.waiting >= waitingMax) return;
    const body = previewsOn() ? [...line].slice(0, 200).join("") : t("New message");
    this.waiting++;
    const tray = await workerTray;
    const handled = await tray?.show({ account: this.account, conversation, seq, ...(thread ? { thread } : {}) }, title, body, false).then(() => true, () => false);
    if (!handled) this.showOwn(conversation, title, body, thread);
    this.waiting--;
  }

  private showOwn(id: ConversationId, title: string, body: string, thread: number | undefined): void {
    try {
      const options = { body, tag: id, renotify: true }; // which TypeScript does not know
      const n = new Notification(title, options);
      this.own.set(id, n);
      n.onclick = () => {
        focus();
        location.hash = fragmentOf({ conversation: id, thread });
        n.close();
      };
    } catch { /* some phones only allow them to a service worker */ }
  }

  private changed(id: ConversationId): void {
    const c = this.client.conversation(id);
    if (c && alerts(c) > 0) return;
    this.own.get(id)?.close();
    this.own.delete(id);
    if (!notificationsOn()) return;
    // Whether a reply is unread is known only after it has arrived.
    if (c && !c.unread && !c.unreadThreads && !c.preview?.threadOnly && this.client.connection.status === "online") this.read.set(id, { account: this.account, conversation: id, seq: c.last });
    this.sweepSoon();
  }

  private sweepSoon(): void {
    this.sweeping ??= setTimeout(() => void this.sweep().catch(() => undefined), 200);
  }

  private async sweep(): Promise<void> {
    const read = [...this.read.values()];
    this.read.clear();
    this.sweeping = undefined;
    const tray = notificationsOn() ? await workerTray : null;
    if (read.length > 0) await tray?.clear(...read); // also suppresses a push that is still in flight
    await tray?.remove((data) => {
      if (!data) return !document.hidden;
      if (data.account !== this.account) return false;
      const c = this.client.conversation(data.conversation);
      return c ? attendedTo(c, data.seq) : this.client.connection.status === "online";
    });
  }
}
