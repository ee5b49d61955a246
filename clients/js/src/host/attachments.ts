// Uploads, downloads and forwards files by path. Their contents never enter the script's memory.
import type { ConversationId, Item, MediaId, UploadOptions } from "../api.js";
import type { Link } from "../core/calls.js";
import type { Ticket } from "../core/layer.js";
import { ParleyError } from "../index.js";
import type { FileRecord, UploadTicket } from "../store.js";
import type { Upload } from "../upload.js";
import { sameBytes } from "../wire/bytes.js";
import type { FileKey } from "../wire/schema.js";
import { throwIfAborted, type Control, type Disk, type LocalSource } from "./disk.js";
import { documentName } from "./documents.js";
import type { Downloads } from "./downloads.js";
import type { Source } from "./file-cache.js";
import { OPAQUE, safeType } from "../file-types.js";
import type { FileSource, LocalFile } from "./host.js";

/** The largest download. */
const sizeMax = 2 ** 31;
const tagSize = 16;
/** For how many files the message is remembered. */
const seenMax = 10_000;

const opens = (file: FileKey): boolean => file.key.length === 32;

export class Attachments {
  readonly #link: Link;
  readonly #disk: Disk;
  readonly downloads: Downloads;
  readonly #encrypts: boolean;
  /** The messages of the files that the app has seen. The cache stores them, to notice a deletion without the server. */
  readonly #seen = new Map<string, Pick<Source, "seq" | "document">>();

  constructor(link: Link, disk: Disk, encrypts: boolean, downloads: Downloads) {
    this.#link = link;
    this.#disk = disk;
    this.#encrypts = encrypts;
    this.downloads = downloads;
  }

  /** Uploads a file to a conversation, or a profile picture if `id` is empty. A picture is never encrypted. */
  async upload(id: ConversationId, file: FileSource | Blob, options: UploadOptions, picture = false, upload?: Upload): Promise<MediaId> {
    const disk = this.#disk;
    throwIfAborted(options.signal);
    return disk.scratch(async (temporary) => {
      const source = await disk.place(file, temporary);
      const [path, type, sealedPath] = [source.path, options.type || source.type, temporary()];
      if (!/^[ -~]*$/.test(type)) throw new ParleyError("bad_request", "a file's type must be printable ASCII");
      const open = async (earlier: UploadTicket | undefined): Promise<LocalSource> => {
        if (earlier?.url && !earlier.sealed) return { ticket: earlier, path, type, size: await disk.size(path) };
        const { size, sha256 } = await disk.digest(path);
        try {
          return { ticket: await this.#link.call("upload", id, size, type, sha256), path, type, size };
        } catch (e) {
          if ((e as ParleyError).code !== "encrypted" || !this.#encrypts || picture) throw e;
          return this.#seal(id, { path, type }, sealedPath, earlier?.sealed && earlier);
        }
      };
      return disk.upload(open, options, upload);
    });
  }

  /**
   * Encrypts a file to `path`. It keeps the key of an `earlier` ticket only if that gives the same ciphertext: two ciphertexts under
   * one key and nonce would reveal both files.
   */
  async #seal(id: ConversationId, file: Omit<LocalFile, "size">, path: string, earlier: UploadTicket | undefined): Promise<LocalSource> {
    const encrypt = async (key: Uint8Array) => {
      await this.#disk.call("encrypting a file", (files) => files.encrypt(file.path, path, key));
      return { key, ...(await this.#disk.digest(path)) };
    };
    const [used] = (earlier && (await this.keys(id, earlier.media).catch(() => undefined))) ?? [];
    const again = used && (await encrypt(used.key));
    const same = again && sameBytes(again.sha256, used.sha256);
    const { key, size, sha256 } = same ? again : await encrypt(crypto.getRandomValues(new Uint8Array(32)));
    const { media, url } =
      same && earlier?.url
        ? earlier
        : ((await this.#link.call("encryption", "keepFile", id, { key, sha256, type: file.type }, size)) as Ticket);
    return { ticket: { media, url, sealed: true }, path, size, type: OPAQUE };
  }

  /** Returns the keys that may open a file, or undefined if it is not encrypted. */
  async keys(id: ConversationId, media: MediaId, settled = false): Promise<FileKey[] | undefined> {
    if (!this.#encrypts) return undefined;
    const keys = ((await this.#link.call("encryption", "fileKeys", id, media, settled)) as FileKey[] | undefined)?.filter(opens);
    if (keys?.length === 0) throw new ParleyError("no_media", `file ${media} was deleted`);
    return keys;
  }

  async download(id: ConversationId, media: MediaId, control: Control): Promise<LocalFile> {
    const keys = await this.keys(id, media);
    const source = { conversation: id, media, seq: 0, ...this.#seen.get(id + media) };
    return this.downloads.get(source, control, (shared) => this.#fetch(id, media, keys, shared));
  }

  /** Returns the outbox's copy, if the ID names one. */
  async draftFile(media: MediaId): Promise<FileRecord | undefined> {
    this.#disk.check();
    return this.#link.call("draftFileRecord", media);
  }

  shown(items: readonly Item[]): void {
    for (const item of items) {
      if (item.type !== "message") continue;
      for (const media of item.media) {
        const described = item.attachments?.find((a) => a.media === media && a.kind === "document");
        this.#seen.set(item.conversation + media, { seq: item.seq, document: described && documentName(described) });
        if (this.#seen.size > seenMax) this.#seen.delete(this.#seen.keys().next().value!);
      }
    }
  }

  /** Asks the key store and the server whether a file has lost its message. */
  async isDeleted({ conversation, media }: Source): Promise<boolean> {
    try {
      await this.keys(conversation, media, true);
      await this.#link.call("download", conversation, media);
      return false;
    } catch (e) {
      return (e as ParleyError).code === "no_media";
    }
  }

  /** The server copies a plain file to a plain conversation. Any other goes through this device. */
  async copy(from: ConversationId, media: MediaId, to: ConversationId): Promise<MediaId> {
    const keys = await this.keys(from, media);
    try {
      if (!keys) return await this.#link.call("forwardFile", to, from, media);
    } catch (e) {
      if (!["encrypted", "unsupported"].includes((e as ParleyError).code)) throw e;
    }
    const { path, type } = await this.#fetch(from, media, keys, {});
    try {
      return await this.upload(to, { path }, { type });
    } finally {
      await this.#disk.remove(path);
    }
  }

  /** Downloads and decrypts a file, which the caller then owns. */
  async #fetch(id: ConversationId, media: MediaId, keys: readonly FileKey[] | undefined, control: Control): Promise<LocalFile> {
    const disk = this.#disk;
    throwIfAborted(control.signal);
    const { url } = await this.#link.call("download", id, media);
    return disk.scratch(async (temporary, keep) => {
      const fetched = temporary();
      let expected = 0;
      const progress = (done: number, size: number): void => {
        expected = Math.max(done, size);
        control.progress?.(done, size);
      };
      const { status, type: served } = await disk.download(url, fetched, sizeMax, { ...control, progress });
      if (status !== 200) throw new ParleyError(status === 404 ? "no_media" : "unavailable", `download failed: HTTP ${status}`);
      const { size, sha256 } = await disk.digest(fetched);
      if (size < expected) throw new ParleyError("network", `download failed: got ${size} of ${expected} bytes`);
      if (!keys) {
        keep(fetched);
        return { path: fetched, type: safeType(served).type, size };
      }
      for (const file of keys.filter((f) => sameBytes(f.sha256, sha256))) {
        const { type, extension } = safeType(file.type);
        const path = temporary(extension);
        if (!(await disk.call("decrypting a file", (files) => files.decrypt(fetched, path, file.key)))) continue;
        keep(path);
        return { path, type, size: size - tagSize };
      }
      throw new ParleyError("no_media", `file ${media} does not match the hash and key in its message`);
    });
  }
}
