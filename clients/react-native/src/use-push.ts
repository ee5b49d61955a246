import type { Client, PushAddress } from "@parleychat/client";
import { useBadge, useClient, useConnection } from "@parleychat/react/hooks";
import { alerts, attendedTo } from "@parleychat/react/internal";
import { addPushTokenListener, getDevicePushTokenAsync } from "expo-notifications";
import { useEffect, useState } from "react";
import { Platform } from "react-native";
import { dismiss, setBadge } from "./notifications.ts";

/** Options of `usePush`. */
export interface PushOptions {
  /** With false, nothing is registered, such as until the user has granted the permission. Default true. */
  readonly enabled?: boolean;
  /** iOS: whether the build uses the development environment of APNs. Default `__DEV__`. */
  readonly sandbox?: boolean;
  /** Keeps message text out of this device's notifications. */
  readonly hidePreview?: boolean;
  /** Android: the app shows each message itself, with `presentNotification`. */
  readonly dataOnly?: boolean;
  /** iOS: the app's bundle ID, if the server has several in `--apns-topic`. Default: the first one there. */
  readonly topic?: string;
}

/** The result of `usePush`. */
export interface PushState {
  /** Whether the server has this device's current token. */
  readonly registered: boolean;
  /** Why the last attempt failed: a `ParleyError`, or the error of expo-notifications. */
  readonly error?: Error;
}

const unregistered: PushState = { registered: false };
const retryMin = 2_000; // milliseconds
const retryMax = 300_000;
const permanent = new Set<unknown>(["unsupported", "bad_request", "not_allowed"]);

/**
 * Keeps this device's FCM or APNs token registered, and the icon's badge and the notifications in step with
 * what is unread. Use it once, below the provider.
 */
export function usePush(options: PushOptions = {}): PushState {
  const { enabled = true, sandbox = __DEV__, hidePreview = false, dataOnly = false, topic } = options;
  const client = useClient();
  const [state, setState] = useState(unregistered);
  useEffect(() => {
    if (!client || !enabled) return;
    const stop = keepRegistered(client, setState, (address) =>
      Platform.OS === "ios"
        ? { provider: sandbox ? "apns_sandbox" : "apns", address, hidePreview, ...(topic && { topic }) }
        : { provider: "fcm", address, hidePreview, dataOnly },
    );
    return () => {
      stop();
      setState(unregistered);
    };
  }, [client, enabled, sandbox, hidePreview, dataOnly, topic]);
  useTidying(client);
  return state;
}

/** Registers each new token, one call at a time so that the newest wins. Returns the function that ends this. */
function keepRegistered(client: Client, report: (state: PushState) => void, addressOf: (token: string) => PushAddress): () => void {
  let token: string | undefined;
  let registered: string | undefined;
  let running = false;
  let ended = false;
  let retry = retryMin;
  let timer: ReturnType<typeof setTimeout> | undefined;

  async function register(): Promise<void> {
    if (running || ended || client.connection.status !== "online") return;
    running = true;
    clearTimeout(timer);
    try {
      const first = token ?? String((await getDevicePushTokenAsync()).data);
      token ??= first;
      while (!ended && registered !== token) {
        const sending: string = token;
        await client.push.set(addressOf(sending));
        registered = sending;
        if (!ended) report({ registered: registered === token });
      }
      retry = retryMin;
    } catch (e) {
      if (ended) return;
      report({ registered: false, error: e as Error });
      if (!permanent.has((e as { code?: unknown }).code)) timer = setTimeout(() => void register(), retry);
      retry = Math.min(2 * retry, retryMax);
    } finally {
      running = false;
    }
  }

  const tokens = addPushTokenListener(({ data }) => {
    if (token === String(data)) return; // fetching the token also calls the listeners
    token = String(data);
    report(unregistered);
    void register();
  });
  const stopListening = client.on("connection", () => void register());
  void register();
  return () => {
    ended = true;
    clearTimeout(timer);
    tokens.remove();
    stopListening();
  };
}

/** Sets the badge and removes the notifications of what was read, because the server sends no push to the device that reads. */
function useTidying(client: Client | null): void {
  const badge = useBadge();
  const alerting = client
    ?.conversations()
    .flatMap((c) => (alerts(c) > 0 ? c.id : []))
    .join();
  const online = useConnection().status === "online";
  useEffect(() => {
    if (!client || !online) return;
    void Promise.allSettled([
      setBadge(badge),
      dismiss(({ conversation, seq }) => {
        const known = client.conversation(conversation);
        return !!known && attendedTo(known, seq);
      }),
    ]);
  }, [client, online, badge, alerting]);
  // This listener outlives the component, because apps often unmount it while `logOut` runs.
  useEffect(
    () =>
      void client?.on("stopped", ({ error }) => {
        if (error.code === "erased") void Promise.allSettled([setBadge(0), dismiss(() => true)]);
      }),
    [client],
  );
}
