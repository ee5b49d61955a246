// Stands in for `expo`, `expo-modules-core` and the few other packages that are not installed.
// The JavaScript of expo-sqlite, -file-system, -crypto, -network and -notifications is the real one.
import { FileSystem } from "./file-system.js";
import { call, callSync, newId, send } from "./loop.js";
import { ExpoSQLite } from "./sqlite.js";
import { emitter, ParleyPlatform, phone } from "./state.js";

export { Platform } from "./react-native.js";

const sealed = (nonce, bytes) => ({ nonce, bytes, ciphertext: async ({ includeTag }) => (includeTag ? bytes : bytes.subarray(0, -16)) });

const modules = {
  ExpoSQLite,
  FileSystem,
  ExpoCrypto: {
    getRandomValues: (array) => array.set(callSync("random", array.length)),
    digest: (_, output, bytes) => output.set(callSync("sha256", bytes)),
  },
  ExpoCryptoAES: {
    EncryptionKey: class {
      static import = async (bytes) => ({ bytes });
    },
    SealedData: class {
      static fromParts = sealed;
    },
    encryptAsync: async (bytes, key, { nonce }) => sealed(nonce, await call("seal", key.bytes, nonce, bytes)),
    decryptAsync: ({ nonce, bytes }, key) => call("unseal", key.bytes, nonce, bytes),
  },
  ExpoNetwork: { ...phone.networks, getNetworkStateAsync: async () => phone.network },
  ExpoPushTokenManager: {
    ...phone.pushTokens,
    async getDevicePushTokenAsync() {
      if (!phone.pushToken) throw new Error("Fetching the token failed");
      phone.pushTokens.emit({ devicePushToken: phone.pushToken });
      return phone.pushToken;
    },
  },
  ExpoNotificationScheduler: {
    async scheduleNotificationAsync(identifier, content, trigger) {
      phone.notifications = [
        ...phone.notifications.filter((n) => n.request.identifier !== identifier),
        { request: { identifier, content, trigger } },
      ];
    },
  },
  ExpoNotificationPresenter: {
    getPresentedNotificationsAsync: async () => phone.notifications,
    dismissNotificationAsync: async (identifier) => {
      phone.notifications = phone.notifications.filter((n) => n.request.identifier !== identifier);
    },
  },
  ExpoBadgeModule: {
    async setBadgeCountAsync(count) {
      phone.badge = count;
      if (count === 0 && phone.os === "android") phone.notifications = [];
    },
  },
};

export const requireNativeModule = (name) => modules[name] ?? emitter();

export const requireOptionalNativeModule = (name) => (name === "ParleyPlatform" && phone.os === "android" ? ParleyPlatform : null);

export const isRunningInExpoGo = () => false;
export const uuid = { v4: () => String(newId()) };
export const createPermissionHook = () => undefined;
export const PermissionStatus = {};
export class CodedError extends Error {}
export class NativeModule {}
export class UnavailabilityError extends Error {}
export class LegacyEventEmitter {}

/** `expo/fetch` */
export async function fetch(url, { signal, body, ...init }) {
  const id = newId();
  const end = async () => send("requestEnd", id);
  if (signal.aborted) throw new Error("The operation was aborted.");
  signal.addEventListener("abort", end);
  const { status, headers } = await call("request", id, url, init, "", ...(body ? [body] : []));
  const read = () => call("responsePart", id).then((value) => (value ? { done: false, value } : { done: true }));
  return { status, headers: { get: (name) => headers[name.toLowerCase()] ?? null }, body: { getReader: () => ({ read, cancel: end }) } };
}
