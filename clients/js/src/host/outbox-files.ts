// The outbox's copies of files, in a host's directory.
import type { MediaId, UploadOptions } from "../api.js";
import type { FileContent } from "../attachment-api.js";
import type { FileCopies, SentFile } from "../core/file-copies.js";
import { safeType } from "../file-types.js";
import { ParleyError } from "../index.js";
import { removePosition } from "../photo-position.js";
import type { FileRecord, SideRecords } from "../store.js";
import type { Upload } from "../upload.js";
import { sameBytes } from "../wire/bytes.js";
import type { Attachments } from "./attachments.js";
import type { Disk } from "./disk.js";
import type { LocalFile } from "./host.js";
import { removeVideoPosition } from "./video-position.js";

const PREFIX = "outbox/";
/** For how many sent copies the media ID is remembered. */
const sentMax = 1_000;
/** A photo's position is removed in memory, so a larger image is refused. */
const photoMax = 64 * 1024 * 1024;

const nameOf = ({ id, type }: Omit<FileRecord, "size">): string => `${id}.${safeType(type).extension}`;

/** Rethrows an error, with the code `no_media` if a file is missing. */
function vanished(e: ParleyError): never {
  const { code } = Object(e.cause) as { code?: unknown };
  throw code === "ENOENT" ? new ParleyError("no_media", e.message, { cause: e.cause }) : e;
}

/** A host cannot list a directory. So each copy has a side record, which is written before it appears and deleted after it is gone. */
export class OutboxFiles implements FileCopies {
  readonly #disk: Disk;
  readonly #records: SideRecords;
  readonly #attachments: () => Attachments;
  readonly #sent = new Map<string, MediaId>();

  constructor(disk: Disk, records: SideRecords, attachments: () => Attachments) {
    this.#disk = disk;
    this.#records = records;
    this.#attachments = attachments;
  }

  fileOf(file: FileRecord): LocalFile {
    return { path: `${this.#disk.outboxDirectory}/${nameOf(file)}`, type: safeType(file.type).type, size: file.size };
  }

  /** Returns the server's ID for a copy that was sent, because a screen can still hold the draft's. Any other ID stays as it is. */
  sentAs(media: MediaId): MediaId {
    return this.#sent.get(media) ?? media;
  }

  async sweep(needed: readonly FileRecord[]): Promise<void> {
    // A repair of the store loses the records.
    if (needed.length === 0) await this.#disk.call("deleting files", (files) => files.remove(this.#disk.outboxDirectory));
    const names = new Set(needed.map(nameOf));
    for (const key of await this.#records.keys(PREFIX)) {
      const name = key.slice(PREFIX.length);
      if (!names.has(name)) await this.#delete(name);
    }
  }

  async #delete(name: string): Promise<void> {
    await this.#disk.call("deleting a file", (files) => files.remove(`${this.#disk.outboxDirectory}/${name}`));
    await this.#records.write(new Map([[PREFIX + name, undefined]]));
  }

  add(file: Omit<FileRecord, "size">, content: FileContent, admit: (size: number) => void, photo: boolean): Promise<number> {
    const disk = this.#disk;
    const copying = disk.scratch(async (temporary) => {
      const copy = temporary();
      const { path } = await disk.place(content, () => copy);
      const size = await disk.size(path);
      admit(size);
      if (path !== copy) {
        await disk.call("copying a file", async (files) =>
          files.copy ? files.copy(path, copy) : files.write(copy, await files.read(path)),
        );
        await this.#checkSize(copy, size);
      }
      if (photo) await this.#removePosition(copy, size, file.type);
      const { sha256 } = await disk.digest(copy);
      await this.#records.write(new Map([[PREFIX + nameOf(file), sha256]]));
      await disk.call("creating a directory", (files) => files.makeDirectory(disk.outboxDirectory));
      await disk.call("renaming a file", (files) => files.rename(copy, this.fileOf({ ...file, size }).path));
      return size;
    });
    return copying.catch(vanished);
  }

  async #removePosition(path: string, size: number, type: string): Promise<void> {
    if (size > photoMax && /^image\//i.test(type))
      throw new ParleyError("too_large", `a photo has at most ${photoMax} bytes, not ${size}; send it as a document`);
    if (this.#disk.hasRanges && (size > photoMax || /^video\//i.test(type))) {
      return removeVideoPosition({
        size,
        read: (offset, length) => this.#disk.call("reading a file", (files) => files.readAt!(path, offset, length)),
        write: (offset, bytes) => this.#disk.call("writing a file", (files) => files.writeAt!(path, offset, bytes)),
      });
    }
    const bytes = await this.#disk.call("reading a file", (files) => files.read(path));
    if (removePosition(bytes)) await this.#disk.call("writing a file", (files) => files.write(path, bytes));
  }

  async #checkSize(path: string, expected: number): Promise<void> {
    const size = await this.#disk.size(path);
    if (size !== expected) throw new ParleyError("no_media", `the outbox's copy of the file has ${size} bytes instead of ${expected}`);
  }

  /** A host that cannot sync a file may leave zeros in it after a power cut. After a repair of the store, the hash is unknown. */
  async #checkHash(file: FileRecord): Promise<void> {
    const [expected] = await this.#records.values(PREFIX + nameOf(file));
    if (!expected?.length) return;
    const { sha256 } = await this.#disk.digest(this.fileOf(file).path);
    if (!sameBytes(sha256, expected)) throw new ParleyError("no_media", "the outbox's copy of the file is damaged");
  }

  async upload(conversation: string, file: FileRecord, options: UploadOptions, upload: Upload): Promise<MediaId> {
    const { path } = this.fileOf(file);
    await this.#checkSize(path, file.size).catch(vanished);
    await this.#checkHash(file).catch(vanished);
    return this.#attachments().upload(conversation, { path }, options, false, upload).catch(vanished);
  }

  async release(file: FileRecord, sent?: SentFile): Promise<void> {
    const local = this.fileOf(file);
    if (sent) this.#sent.set(file.id, sent.media);
    if (this.#sent.size > sentMax) this.#sent.delete(this.#sent.keys().next().value!);
    try {
      if (sent) await this.#attachments().downloads.get(sent, {}, async () => local, true);
    } finally {
      await this.#delete(nameOf(file));
    }
  }
}
