// Uploads, downloads and forwards files by path. Their contents never enter the script's memory.
import type { ConversationId, MediaId, UploadOptions } from "../api.js";
import type { Link } from "../core/calls.js";
import type { Ticket } from "../core/layer.js";
import { ParleyError } from "../index.js";
import { sameBytes } from "../wire/bytes.js";
import type { FileKey } from "../wire/schema.js";
import { pathOf } from "./addresses.js";
import { throwIfAborted, type Control, type Disk } from "./disk.js";
import { Downloads } from "./downloads.js";
import { OPAQUE, safeType, typeOfPath } from "./file-types.js";
import type { FileSource, LocalFile } from "./host.js";

/** The largest download. */
const sizeMax = 2 ** 31;
const tagSize = 16;

const opens = (file: FileKey): boolean => file.key.length === 32;

export class Attachments {
  readonly #link: Link;
  readonly #disk: Disk;
  readonly #downloads: Downloads;
  readonly #encrypts: boolean;
  /** The conversations under review, and whether each needs another. */
  readonly #reviews = new Map<ConversationId, boolean>();

  constructor(link: Link, disk: Disk, encrypts: boolean, bytesMax: number) {
    this.#link = link;
    this.#disk = disk;
    this.#encrypts = encrypts;
    this.#downloads = new Downloads(disk, bytesMax);
  }

  /** Uploads a file to a conversation, or a profile picture if `id` is empty. A picture is never encrypted. */
  async upload(id: ConversationId, file: FileSource | Blob, options: UploadOptions, picture = false): Promise<MediaId> {
    const disk = this.#disk;
    throwIfAborted(options.signal);
    return disk.scratch(async (temporary) => {
      const source = await this.#onDisk(file, temporary);
      let [path, type] = [source.path, options.type || source.type];
      if (!/^[ -~]*$/.test(type)) throw new ParleyError("bad_request", "a file's type must be printable ASCII");
      let { size, sha256 } = await this.#digest(path);
      const ticket = await this.#link.call("upload", id, size, type, sha256).catch(async (e: ParleyError) => {
        if (e.code !== "encrypted" || !this.#encrypts || picture) throw e;
        const key = crypto.getRandomValues(new Uint8Array(32));
        path = temporary();
        await disk.call("encrypting a file", (files) => files.encrypt(source.path, path, key));
        ({ size, sha256 } = await this.#digest(path));
        const sealed = (await this.#link.call("encryption", "keepFile", id, { key, sha256, type }, size)) as Ticket;
        type = OPAQUE;
        return sealed;
      });
      await disk.upload(ticket.url, path, type, options);
      options.progress?.(size, size);
      return ticket.media;
    });
  }

  async #onDisk(file: FileSource | Blob, temporary: () => string): Promise<{ readonly path: string; readonly type: string }> {
    const blob = Object(file) as Partial<Blob>;
    const bytes = ArrayBuffer.isView(file) ? file : blob.arrayBuffer && new Uint8Array(await blob.arrayBuffer());
    if (!bytes) {
      const path = pathOf((blob as { path?: unknown }).path, "a file's path");
      return { path, type: typeOfPath(path) };
    }
    const path = temporary();
    await this.#disk.call("writing a file", (files) => files.write(path, bytes));
    return { path, type: blob.type || OPAQUE };
  }

  #digest(path: string): Promise<{ readonly size: number; readonly sha256: Uint8Array }> {
    return this.#disk.call("reading a file", (files) => files.digest(path));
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
    return this.#downloads.get(id, media, control, (shared) => this.#fetch(id, media, keys, shared));
  }

  /** Deletes the files of messages that were deleted or have expired. Calls during a review share one more. */
  async review(id: ConversationId): Promise<void> {
    const running = this.#reviews.has(id);
    this.#reviews.set(id, true);
    if (running) return;
    while (this.#reviews.get(id)) {
      this.#reviews.set(id, false);
      for (const media of this.#downloads.of(id)) {
        // Only the server knows whether a plain file still has a message.
        await this.keys(id, media, true)
          .then<unknown>((keys) => keys ?? this.#link.call("download", id, media))
          .catch((e: ParleyError) => e.code === "no_media" && this.#downloads.delete(id, media));
      }
    }
    this.#reviews.delete(id);
  }

  /** Deletes all files of a conversation. */
  forget(id: ConversationId): void {
    for (const media of this.#downloads.of(id)) this.#downloads.delete(id, media);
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
      const { status, type: served } = await disk.download(url, fetched, sizeMax, control);
      if (status !== 200) throw new ParleyError(status === 404 ? "no_media" : "unavailable", `download failed: HTTP ${status}`);
      const { size, sha256 } = await this.#digest(fetched);
      if (!keys) {
        const { type, extension } = safeType(served);
        const path = temporary(extension);
        await disk.call("renaming a file", (files) => files.rename(fetched, path));
        keep(path);
        return { path, type, size };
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
