import type { Client, Failure } from "@parleychat/client";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { notificationsOn, previewsOn } from "./notifications.ts";
import { workerTray } from "./service-worker.ts";
import { setBadge, type Tray, type WorkerMessage } from "./tray.ts";

/** Whether notifications arrive while the page is closed, or why not. */
export type PushStatus = "off" | "pending" | "active" | "no-browser-support" | "no-server-support" | "failed";

/** How long signing out waits for the browser and the server, in milliseconds. */
const unsubscribeWait = 2_000;

/** Runs one change to the browser's subscription at a time, across tabs. */
const exclusively = <T>(change: () => Promise<T>) => navigator.locks.request("parley-subscription", change);

const cancel = async (tray: Tray) => (await tray.registration.pushManager?.getSubscription())?.unsubscribe();

/** Subscription keeps the device's push address in step with the notification settings. A browser
 * has one subscription, which goes to the user who started the messenger last. */
export class Subscription {
  status: PushStatus = "off";
  private readonly closing = new AbortController();
  private readonly end: () => void;
  private updates = 0;

  constructor(
    private readonly client: Client,
    private readonly account: string,
    private readonly changed: () => void,
  ) {
    this.end = client.on("connection", ({ connection }) => {
      if (connection.status === "online" && (this.status === "pending" || this.status === "failed")) void this.update();
    });
    void workerTray.then(
      (tray) =>
        tray &&
        navigator.serviceWorker.addEventListener(
          "message",
          async ({ data }: MessageEvent<WorkerMessage>) => {
            if (data.type === "resubscribe" && (await tray.owner())?.account === account) await this.update();
          },
          { signal: this.closing.signal },
        ),
    );
    void this.update();
  }

  close(): void {
    this.closing.abort();
    this.end();
  }

  /** update applies the settings. Without a connection, it finishes when there is one. */
  async update(): Promise<void> {
    const update = ++this.updates;
    this.report(notificationsOn() ? "pending" : "off");
    const status = await this.apply().catch((e: Failure): PushStatus => (e.code === "unsupported" ? "no-server-support" : "failed"));
    if (update === this.updates) this.report(status);
  }

  private report(status: PushStatus): void {
    this.status = status;
    this.changed();
  }

  private async apply(): Promise<PushStatus> {
    const tray = await workerTray;
    if (!notificationsOn()) {
      if (await tray?.owner().catch(() => null)) await unsubscribe(undefined, this.client);
      return "off";
    }
    if (!tray) return "no-browser-support";
    return exclusively(async () => {
      const former = await tray.owner();
      if (this.closing.signal.aborted || this.client.connection.status === "stopped" || !notificationsOn()) return "off";
      const texts = { one: t("New message"), many: t("{count} new messages#any_count"), generic: t("You may have new messages.") };
      const callTexts = {
        voice: t("Voice call"),
        video: t("Video call"),
        answered: t("Call answered"),
        declined: t("Call declined"),
        missed: t("Missed call"),
        ended: t("Call ended"),
      };
      await tray.setOwner({ account: this.account, user: this.client.user, previews: previewsOn(), texts, callTexts });
      if (!tray.registration.pushManager) return "no-browser-support";
      if (former?.account !== this.account) await cancel(tray); // voids the pushes in flight to another user
      if (this.client.connection.status !== "online") return "pending";
      const { subscribeWebPush } = await import("@parleychat/client/web-push");
      await subscribeWebPush(this.client, tray.registration, { hidePreview: !previewsOn() });
      return "active";
    });
  }
}

/** unsubscribe stops the pushes of an account, or of all, and removes their notifications. It never
 * fails: without a connection, the server learns from the push service that the address is gone. */
export async function unsubscribe(account?: string, client?: Client): Promise<void> {
  const work = async () => {
    const tray = await workerTray;
    if (!tray) return;
    const subscribed = await tray.owner();
    await tray.forget(account);
    if (!subscribed) return;
    await Promise.allSettled([
      client?.connection.status === "online" && client.push.remove(),
      exclusively(async () => (await tray.owner()) ?? cancel(tray)),
    ]);
  };
  await Promise.race([work().catch(() => undefined), new Promise((resolve) => setTimeout(resolve, unsubscribeWait))]);
}

/** signOutOfPush also clears the count on the app's icon. */
export async function signOutOfPush(account?: string, client?: Client): Promise<void> {
  await unsubscribe(account, client);
  void setBadge(0);
}
