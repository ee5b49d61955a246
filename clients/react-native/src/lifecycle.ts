import type { HostClient } from "@parleychat/client/host";
import { addNetworkStateListener, getNetworkStateAsync, type NetworkState } from "expo-network";
import { AppState } from "react-native";

/** Pauses the client while the app is in the background, until the client stops. */
export function followAppState(client: HostClient): void {
  // iOS is "inactive" during a system dialog or in the app switcher, which changes nothing.
  const apply = (state: string) => {
    if (state === "background")
      client.pause().catch(() => undefined); // it has stopped meanwhile
    else if (state === "active") client.resume();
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
