import { Client, ParleyError } from "@parleychat/client";
import {
  eraseClient as eraseOnHost,
  openClient as openOnHost,
  repairClient as repairOnHost,
  type Host,
  type HostClient,
  type HostOptions,
} from "@parleychat/client/host";
import { getRandomValues } from "expo-crypto";
import { Platform } from "react-native";
import { completeAbortSignal } from "./abort.ts";
import { files, sha256 } from "./files.ts";
import { followAppState, followNetwork } from "./lifecycle.ts";
import { locations } from "./locations.ts";
import { nativeMls } from "./mls.ts";
import { erasePhotos } from "./photo-files.ts";
import { deleteDatabase, openDatabase } from "./sqlite.ts";

/** Options of `openClient`. `url` and `token` must be set. */
export interface ClientOptions extends Omit<HostOptions, "directory" | "markerDirectory"> {
  /** Names the stores on this phone, such as the user's ID. Each user needs their own, unless the previous one has logged out. */
  account?: string | undefined;
  /** Returns a new instance of the MLS module. Default: the package's Turbo Module. */
  mls?: Host["mls"];
  /** With false, the app calls `pause` and `resume` itself. Default true. */
  pauseInBackground?: boolean;
}

type Place = Parameters<typeof eraseOnHost>[1];

/** The latest open, erase or repair of each account. */
const latest = new Map<string, Promise<unknown>>();

/** Ends the wait of each account's latest open for its first token, which could otherwise block the account for ever. */
const giveUp = new Map<string, () => void>();

/** Opens a client that pauses in the background and reconnects when the network changes. It first closes the account's previous client. */
export async function openClient({ account = "", mls, pauseInBackground = true, ...options }: ClientOptions): Promise<HostClient> {
  let superseded: Promise<never> | undefined;
  const given = options.token as (signal?: AbortSignal) => Promise<string> | string;
  const token = (signal?: AbortSignal) => {
    const answer = given.length > 0 ? given(signal) : given(); // as the SDK does
    return superseded ? Promise.race([answer, superseded]) : answer;
  };
  const opening = withAccount(account, async (host, place) => {
    const platform = Platform.OS === "ios" ? "iOS" : "Android";
    const client = await openOnHost(
      { ...host, mls: options.encryption === false ? undefined : (mls ?? nativeMls()) },
      { ...options, ...place, token, device: { name: `${platform} app`, platform, ...options.device } },
    );
    superseded = undefined;
    const { erase } = client; // logOut calls it too
    client.erase = () => erase().finally(erasePhotos);
    if (pauseInBackground) followAppState(client);
    followNetwork(client);
    return client;
  });
  // After an Error, the client would open without a token.
  superseded = new Promise((_, reject) => giveUp.set(account, () => reject("a later call took over the account")));
  superseded.catch(() => undefined);
  return opening;
}

/** Deletes an account's stores and files without reading them. It first closes the account's client. */
export async function eraseClient(account?: string): Promise<void> {
  await withAccount(account, (host, place) => eraseOnHost(host, place).finally(erasePhotos));
}

/**
 * Replaces an account's damaged databases after `store_broken`, and keeps the outbox if it is readable.
 * It first closes the account's client, and resolves with the paths that it has replaced.
 */
export async function repairClient(account?: string, { installation }: Pick<ClientOptions, "installation"> = {}): Promise<string[]> {
  return withAccount(account, (host, place) => repairOnHost(host, { ...place, ...(installation !== undefined && { installation }) }));
}

/** Runs `work` once nothing else uses the account's stores. */
function withAccount<T>(account = "", work: (host: Host, place: Place) => Promise<T>): Promise<T> {
  if (Platform.OS !== "ios" && Platform.OS !== "android")
    throw new ParleyError("unsupported", `this package does not run on ${Platform.OS}; use @parleychat/react`);
  if (typeof account !== "string") throw new ParleyError("bad_request", `account must be a string, not ${typeof account}`);
  completeAbortSignal();
  const { databases, cache } = locations();
  giveUp.get(account)?.();
  const previous = latest.get(account);
  const result = (async () => {
    await previous?.then((last) => (last instanceof Client ? last.close() : undefined)).catch(() => undefined);
    const name = await directoryName(account);
    return work(
      {
        webSocket: WebSocket,
        random: (size) => getRandomValues(new Uint8Array(size)), // getRandomBytes can fall back to Math.random
        sha256,
        files,
        openDatabase,
        deleteDatabase,
      },
      { directory: `${databases}/${name}`, cacheDirectory: `${cache}/${name}` },
    );
  })();
  latest.set(account, result);
  return result;
}

/** Any text is a valid account, also where file names ignore case. */
async function directoryName(account: string): Promise<string> {
  const hash = await sha256(new TextEncoder().encode(`account ${account}`));
  return Array.from(hash.subarray(0, 16), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
