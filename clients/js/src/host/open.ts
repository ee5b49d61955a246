// Opens a client on a host.
import type { MediaId, Options } from "../api.js";
import type { Hooks } from "../core/hooks.js";
import { useSha256 } from "../encryption/codes.js";
import { plainId, uuidOf } from "../ids.js";
import { References } from "../references.js";
import { Client, ParleyError } from "../index.js";
import { SqliteStore } from "../sqlite.js";
import { fileUrlOf, pathOf, ServerAddress } from "./addresses.js";
import { Attachments } from "./attachments.js";
import { CacheReview } from "./cache-review.js";
import { Disk, removeFiles, type Directories } from "./disk.js";
import { Downloads } from "./downloads.js";
import { hostEncryption } from "./encryption.js";
import { FileCache } from "./file-cache.js";
import type { Host, HostClient, HostOptions } from "./host.js";
import { OutboxFiles } from "./outbox-files.js";
import { Pauser } from "./pauser.js";
import { readNotification } from "./read-notification.js";

const fileBytesMax = 256 * 1024 * 1024;
const randomMax = 65_536;

// `cacheDirectory` is not in HostOptions, which the phone SDKs offer to apps: the host chooses it.
interface Place extends Pick<HostOptions, "directory" | "markerDirectory" | "installation"> {
  /** Where one user's downloads and temporary files go, on the same volume. The system may clear it. Default: `directory`. */
  cacheDirectory?: string;
}

/** Opens the stores in `options.directory`, and starts. It does not wait for a connection. */
export async function openClient(host: Host, options: HostOptions & Place): Promise<HostClient> {
  const address = new ServerAddress(options.url);
  const { directories, store } = storeAt(host, options);
  const bytesMax = options.fileBytesMax ?? fileBytesMax;
  if (!(bytesMax >= 0)) throw new ParleyError("bad_request", `fileBytesMax must be 0 or more, not ${bytesMax}`);
  useSha256(async (bytes) => host.sha256(bytes));
  const disk = new Disk(host.files, address, directories);
  const { encryption: wanted = true, ...rest } = options;
  const resendToUnverified = typeof wanted === "object" && !!wanted.resendToUnverified;
  const encryption =
    wanted && host.mls ? hostEncryption(() => host.mls!(), store.encryptionStore, { resendToUnverified, http: disk.http }) : undefined;
  let attachments!: Attachments;
  const pauser = new Pauser(!!options.paused);
  const cache = new FileCache(disk, store.sideRecords, bytesMax);
  const outboxFiles = new OutboxFiles(disk, store.sideRecords, () => attachments);
  const hooks: Hooks = {
    pause: pauser,
    fileCopies: outboxFiles,
    post: host.files.post ? disk.post : undefined,
    shown: (items) => attachments.shown(items),
    socketUrl: (query) => address.socketUrl(query),
    resolve: (url) => disk.locate(url),
    copyFile: (_client, _link, from, media, to) => attachments.copy(from, media, to),
    opened: (link) => (attachments = new Attachments(link, disk, !!encryption, new Downloads(cache))),
  };
  const all: Options & { parleyHooks: Hooks } = {
    ...rest,
    store,
    webSocket: host.webSocket,
    parleyHooks: hooks,
    ...(encryption && { encryption }),
  };
  const client = await Client.open(all).catch(async (e: unknown) => {
    await store.close().catch(() => {});
    throw e;
  });
  void disk.sweep();
  new CacheReview(client, attachments).start();
  client.on("stopped", () => void disk.close());
  const base = Client.prototype;
  const ids = new References(client);
  const methods: Omit<HostClient, keyof Client> &
    Pick<HostClient, "upload" | "uploadPicture" | "uploadGroupPicture" | "url" | "close" | "erase"> = {
    restored: store.restored,
    pause: (timeout) => pauser.pause(timeout),
    drainOutbox: (timeout) => pauser.drain(timeout),
    resume: () => pauser.resume(),
    readNotification: (payload, texts) => readNotification(client, pauser, payload, texts),
    upload: async (id, file, o = {}) => ids.use(id, (to) => attachments.upload(to, file, o)),
    uploadPicture: async (file, o = {}) => "media:" + uuidOf(await attachments.upload("", file, o, true)),
    uploadGroupPicture: async (id, file, o = {}) =>
      ids.use(id, async (to) => `media:${uuidOf(to)}/${uuidOf(await attachments.upload(to, file, o, true))}`),
    download: async (id, media, o = {}) =>
      ids.use(id, async (from) => {
        const copy = await attachments.draftFile(mediaId(media));
        return copy ? outboxFiles.fileOf(copy) : attachments.download(from, outboxFiles.sentAs(mediaId(media)), o);
      }),
    async url(id, media, name) {
      const [from, file] = [await ids.resolve(id), mediaId(media)];
      const local =
        (await attachments.draftFile(file)) ||
        outboxFiles.sentAs(file) !== file ||
        (await attachments.keys(from, file)) ||
        (client.connection.status !== "online" && (await cache.get(from, file)));
      return local ? fileUrlOf((await methods.download(id, media)).path) : base.url.call(client, id, media, name);
    },
    close: () => base.close.call(client).finally(() => disk.close()),
    erase: () => base.erase.call(client).finally(() => disk.close().then(() => removeFiles(host.files, directories))),
  };
  return Object.assign(client, methods);
}

/** Deletes the stores and files in a directory that no client has open: for logging out when `openClient` rejects. */
export async function eraseClient(host: Host, place: Place): Promise<void> {
  const { directories, store } = storeAt(host, place);
  await store.erase().finally(() => removeFiles(host.files, directories));
}

/**
 * Call this after `store_broken`, while no client is open. It replaces the damaged databases with empty ones, keeps
 * the outbox if that is readable, and resolves with the paths that it has replaced.
 */
export async function repairClient(host: Host, place: Place): Promise<string[]> {
  return storeAt(host, place).store.repair();
}

function storeAt(host: Host, place: Place): { directories: Directories; store: SqliteStore } {
  const { directory: given, markerDirectory, installation } = place;
  const directory = pathOf(given, "the directory option").replace(/(.)\/+$/, "$1");
  const directories = { directory, cacheDirectory: pathOf(place.cacheDirectory ?? directory, "the cacheDirectory option") };
  provideRandom(host);
  const store = new SqliteStore({
    driver: host,
    directory,
    ...(markerDirectory !== undefined && { markerDirectory: pathOf(markerDirectory, "the markerDirectory option") }),
    ...(installation !== undefined && { installation }),
  });
  return { directories, store };
}

/** The SDK and its age library take random bytes from the global `crypto`. */
function provideRandom(host: Host): void {
  const global = globalThis as { crypto?: { getRandomValues?: (array: ArrayBufferView) => ArrayBufferView } };
  (global.crypto ??= {}).getRandomValues ??= (array) => {
    const bytes = new Uint8Array(array.buffer, array.byteOffset, array.byteLength);
    const random = bytes.length <= randomMax ? host.random(bytes.length) : undefined;
    if (random?.length !== bytes.length) throw new Error(`the host cannot provide ${bytes.length} random bytes`);
    bytes.set(random);
    return array;
  };
}

function mediaId(media: MediaId): MediaId {
  if (/^[0-9a-f]{32}$/.test(plainId(media))) return plainId(media);
  throw new ParleyError("no_media", `invalid media ID ${media}`);
}
