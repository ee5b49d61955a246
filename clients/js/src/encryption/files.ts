// Attachments: AES-256-GCM with a key that is used once, and therefore a zero nonce.
import { addressOf } from "../address.js";
import type { Core } from "../core/core.js";
import { download } from "../download.js";
import { ParleyError } from "../errors.js";
import { isDirect } from "../ids.js";
import { sameBytes, toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import { DAY } from "./keys.js";
import type { Room } from "./room.js";
import { OPAQUE } from "./server.js";

interface Upload {
  readonly file: wire.FileKey;
  /** By the server's clock, in milliseconds. */
  readonly at: number;
}

const algorithm = { name: "AES-GCM", iv: new Uint8Array(12) };
export const typeMax = 100;
const pageMax = 500;
/** How long the key of an upload is kept if no message uses it. */
const uploadKeep = 30 * DAY;

/** The types that the server shows inline. A blob URL has the page's origin, so no other type is safe. */
const inline = [
  /^image\/(jpeg|png|gif|webp|avif|heic|bmp)$/,
  /^video\/(mp4|quicktime|3gpp|webm|x-matroska|ogg)$/,
  /^audio\/(mpeg|mp4|3gpp|aac|ogg|webm|wav|flac|amr)$/,
];

const hashOf = async (bytes: ArrayBuffer): Promise<Uint8Array> => new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));

async function encryptWith(key: Uint8Array, plaintext: ArrayBuffer): Promise<{ key: Uint8Array; sha256: Uint8Array; blob: Blob }> {
  const imported = await crypto.subtle.importKey("raw", new Uint8Array(key), "AES-GCM", false, ["encrypt"]);
  const ciphertext = await crypto.subtle.encrypt(algorithm, imported, plaintext);
  return { key, sha256: await hashOf(ciphertext), blob: new Blob([ciphertext], { type: OPAQUE }) };
}

/**
 * Encrypts a file. It keeps the key of an interrupted upload only if that gives the `same` ciphertext: two ciphertexts under
 * one key and nonce would reveal both files.
 */
export async function encryptFile(
  file: Blob,
  used?: wire.FileKey,
): Promise<{ key: Uint8Array; sha256: Uint8Array; blob: Blob; same?: true }> {
  const plaintext = await file.arrayBuffer();
  if (used?.key.length === 32) {
    const again = await encryptWith(used.key, plaintext);
    if (sameBytes(again.sha256, used.sha256)) return { ...again, same: true };
  }
  return encryptWith(crypto.getRandomValues(new Uint8Array(32)), plaintext);
}

/** Stages the key of an upload. It deletes unused keys, and this one under an earlier ticket, where it would outlive its message. */
export async function keepUpload(room: Room, media: string, upload: Upload): Promise<void> {
  const prefix = room.prefix + "upload/";
  for await (const [key, { at, file }] of room.vault.entries<Upload>(prefix)) {
    if (at < upload.at - uploadKeep || sameBytes(file.key, upload.file.key)) room.vault.delete(key);
  }
  room.vault.put(prefix + media, upload);
}

/**
 * Returns the keys for a file: this device's own, or those of the messages that have it, oldest first.
 * The oldest fixes the hash, so that a later message cannot replace the file. A deleted message's key is empty.
 */
export async function fileKeysOf({ vault, prefix }: Room, media: string): Promise<wire.FileKey[]> {
  const upload = await vault.get<Upload>(`${prefix}upload/${media}`);
  if (upload) return [upload.file];
  const files: wire.FileKey[] = [];
  for await (const [, file] of vault.entries<wire.FileKey>(`${prefix}file/${media}/`)) files.push(file);
  return files.filter((file) => sameBytes(file.sha256, files[0]!.sha256));
}

/** The attachments of the encrypted messages in the core's store, and the sequence from which they were collected. */
const collected = new WeakMap<Room, { readonly since: number; readonly media: Promise<Set<string>> }>();

async function storedMedia(core: Core, id: string, since: number): Promise<Set<string>> {
  await core.committed();
  const all = new Set<string>();
  for (let from = since; ;) {
    const page = await core.store.messages(id, from, Number.MAX_SAFE_INTEGER, pageMax);
    if (page.length === 0) return all;
    for (const m of page) for (const media of m.media ?? []) all.add(media);
    from = page.at(-1)!.seq + 1;
  }
}

/**
 * Whether a file without a key cannot be from before encryption began. The core can have a message whose key was lost with
 * the key store. Its store is searched only once, because each message that it gets later leaves a key.
 */
export async function needsKey(core: Core, room: Room, media: string): Promise<boolean> {
  const { since } = room.r;
  if (since > 0 && since <= (isDirect(room.id) ? 1 : 2)) return true; // a group begins with the event of its creation
  let known = collected.get(room);
  if (known?.since !== since) {
    collected.set(room, (known = { since, media: storedMedia(core, room.id, since) }));
    known.media.catch(() => collected.delete(room));
  }
  return (await known.media).has(media);
}

/** Whether a message gives a file another hash than an earlier message did. */
export async function contradicts(room: Room, files: readonly wire.FileKey[]): Promise<boolean> {
  for (const file of files) {
    const [first = file] = await fileKeysOf(room, toHex(file.media));
    if (!sameBytes(first.sha256, file.sha256)) return true;
  }
  return false;
}

export async function downloadFile(core: Core, id: string, media: string, files: readonly wire.FileKey[]): Promise<Blob> {
  const { url } = await core.calls.download(id, media);
  const ciphertext = await (await download(await addressOf(url, core.o.url), core.stopping.signal)).arrayBuffer();
  const sha256 = await hashOf(ciphertext);
  for (const file of files.filter((f) => f.key.length === 32 && sameBytes(f.sha256, sha256))) {
    const key = await crypto.subtle.importKey("raw", new Uint8Array(file.key), "AES-GCM", false, ["decrypt"]);
    const plaintext = await crypto.subtle.decrypt(algorithm, key, ciphertext).catch(() => undefined);
    const type = file.type.split(";")[0]!.trim().toLowerCase();
    if (plaintext) return new Blob([plaintext], { type: inline.some((pattern) => pattern.test(type)) ? type : OPAQUE });
  }
  throw new ParleyError("no_media", `file ${media} does not match the hash and key in its message`);
}
