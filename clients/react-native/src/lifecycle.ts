import type { HostClient } from "@parleychat/client/host";
import { addNetworkStateListener, getNetworkStateAsync, type NetworkState } from "expo-network";
import { AppState, Platform } from "react-native";
import { asBackgroundWork } from "./platform.ts";

/** iOS allows about 30 seconds. Android allows 10 minutes, but can freeze the app until it has a network, which uses one attempt up. */
const drainTimeouts = (): number[] => (Platform.OS === "ios" ? [25_000] : [180_000, 180_000, 180_000]);

async function sendInBackground(client: HostClient): Promise<void> {
  if (await client.drainOutbox(0)) return;
  await asBackgroundWork(async () => {
    for (const timeout of drainTimeouts()) if (AppState.currentState === "active" || (await client.drainOutbox(timeout))) return;
  });
}

/** Pauses the client while the app is in the background, and sends its outbox there, until the client stops. */
export function followAppState(client: HostClient): void {
  let sending = 0;
  const send = async () => {
    sending++;
    await sendInBackground(client).catch(() => undefined); // it has stopped meanwhile
    sending--;
  };
  // A photo that was still being prepared enters the outbox later.
  client.on("draft", ({ draft }) => {
    if (
      AppState.currentState === "background" &&
      sending === 0 &&
      draft.status === "queued" &&
      !draft.upload?.sent &&
      !draft.upload?.failures
    )
      void send();
  });
  // iOS is "inactive" during a system dialog or in the app switcher, which changes nothing.
  const apply = (state: string) => {
    if (state === "active") client.resume();
    if (state !== "background") return;
    client.pause().catch(() => undefined); // it has stopped meanwhile
    void send();
  };
  removeAtStop(client, AppState.addEventListener("change", apply));
  if (AppState.currentState === "background") apply("background");
}

/** Reconnects when the phone gets a network or changes to another kind, until the client stops. */
export function followNetwork(client: HostClient): void {
  let last: string | undefined;
  const nameOf = ({ type, isConnected }: NetworkState) => (isConnected ? String(type) : "");
  getNetworkStateAsync().then(
    (state) => {
      last ??= nameOf(state);
    },
    () => undefined,
  );
  // Android also reports each change of signal strength.
  removeAtStop(
    client,
    addNetworkStateListener((state) => {
      const before = last;
      last = nameOf(state);
      if (last && before !== undefined && last !== before) client.reconnect();
    }),
  );
}

function removeAtStop(client: HostClient, subscription: { remove(): void }): void {
  client.on("connection", ({ connection }) => {
    if (connection.status === "stopped") subscription.remove();
  });
}
