// @parleychat/client/web-push: subscribes a browser to the server's notifications.
import { reasonOf } from "./errors.js";
import { ParleyError, type ClientApi } from "./index.js";
import { sameBytes } from "./wire/bytes.js";

/** Options of `subscribeWebPush`. */
export interface WebPushOptions {
  /** Keeps message text out of this device's notifications. */
  readonly hidePreview?: boolean;
}

/**
 * Subscribes a service worker with the server's VAPID key, and registers the subscription as this
 * device's push address. It reuses an existing subscription unless the key has changed. Get the
 * notification permission first, and call it at every start: browsers replace subscriptions.
 *
 * Rejects with `unsupported` if the browser or the server lacks Web Push, `not_allowed` without
 * permission, and `unavailable` if the browser cannot subscribe.
 */
export async function subscribeWebPush(
  client: Pick<ClientApi, "push">,
  registration: ServiceWorkerRegistration,
  options: WebPushOptions = {},
): Promise<PushSubscription> {
  if (!registration.pushManager) throw new ParleyError("unsupported", "this browser does not support Web Push");
  const { web, webKey } = await client.push.settings();
  if (!web) throw new ParleyError("unsupported", "Web Push is off on this server; start it with --push-contact");
  const subscription = await subscribe(registration.pushManager, webKey).catch((cause: unknown) => {
    const denied = (cause as Error | null)?.name === "NotAllowedError";
    throw new ParleyError(denied ? "not_allowed" : "unavailable", `push subscription failed: ${reasonOf(cause)}`, { cause });
  });
  await client.push.set({
    provider: "web",
    address: subscription.endpoint,
    hidePreview: options.hidePreview ?? false,
    p256dh: bytesOf(subscription.getKey("p256dh")),
    auth: bytesOf(subscription.getKey("auth")),
  });
  return subscription;
}

/**
 * Ends the browser's subscription and removes this device's push address. It attempts both even
 * if one fails. Either is enough to stop notifications.
 */
export async function unsubscribeWebPush(client: Pick<ClientApi, "push">, registration: ServiceWorkerRegistration): Promise<void> {
  const results = await Promise.allSettled([
    registration.pushManager?.getSubscription().then((s) => s?.unsubscribe()),
    client.push.remove(),
  ]);
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

async function subscribe(manager: PushManager, key: Uint8Array): Promise<PushSubscription> {
  const existing = await manager.getSubscription();
  if (existing && sameBytes(bytesOf(existing.options.applicationServerKey), key)) return existing;
  await existing?.unsubscribe(); // browsers refuse a second key
  return manager.subscribe({ userVisibleOnly: true, applicationServerKey: new Uint8Array(key) });
}

const bytesOf = (buffer: ArrayBuffer | null): Uint8Array => new Uint8Array(buffer ?? new ArrayBuffer(0));
