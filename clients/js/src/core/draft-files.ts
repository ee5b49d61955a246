import type { Failure } from "../api.js";
import type { OutgoingFile } from "../attachment-api.js";
import { attachmentBody, attachmentKindOf, attachmentsMax } from "../attachment.js";
import { ParleyError } from "../errors.js";
import { typeOfPath } from "../file-types.js";
import type { ExtrasRecord, FileRecord } from "../store.js";
import { kindNumber } from "../views.js";
import { randomHex } from "../wire/bytes.js";
import { KIND_TEXT } from "../wire/schema.js";
import type { Core } from "./core.js";
import { StoredCopies, type FileCopies } from "./file-copies.js";
import type { Entry, Pending } from "./pending.js";

/** How many files the outbox holds, and their total size. */
const filesMax = 1_000;
const bytesMax = 2 ** 31;

/** Copies files into the outbox, and releases each copy once no stored draft needs it. */
export class DraftFiles {
  readonly #core: Core;
  /** For each conversation, the end of the last call that is still copying. */
  readonly #copying = new Map<string, Promise<unknown>>();
  #calls = 0;
  #swept: Promise<void> | undefined;

  constructor(core: Core) {
    this.#core = core;
  }

  get copies(): FileCopies {
    return this.#core.o.hooks?.fileCopies ?? new StoredCopies(this.#core);
  }

  /** Whether a call has not reached the outbox yet. */
  get busy(): boolean {
    return this.#calls > 0;
  }

  /** Whether files of a conversation are being copied. */
  holds(conversation: string): boolean {
    return this.#copying.has(conversation);
  }

  start(): void {
    this.#swept = this.copies.sweep(this.all()).catch(() => {}); // the next start tries again
  }

  all(): FileRecord[] {
    return [...this.#core.outbox.drafts.values()].flatMap((d) => d.r.files ?? []);
  }

  /** Runs `enter` at once, or after the conversation's earlier calls have copied their files, so that it does not overtake them. */
  inOrder<T>(conversation: string, enter: () => Promise<T>): Promise<T> {
    return this.#copying.get(conversation)?.then(enter) ?? enter();
  }

  /** Copies files, and enters their draft. `entered` is called before the store can have refused the draft. */
  async enter(message: FileMessage, entered: (d: Entry) => void): Promise<void> {
    const { id, conversation, files, caption, extras, failure } = message;
    if (failure && files.length === 0) {
      return entered(this.#core.outbox.drafts.enter(id, conversation, KIND_TEXT, caption, undefined, extras, undefined, failure));
    }
    if (files.length === 0 || files.length > attachmentsMax) {
      throw new ParleyError("bad_request", `a message has 1 to ${attachmentsMax} files, not ${files.length}`);
    }
    if (this.#calls >= filesMax) throw new ParleyError("outbox_full", `outbox is full (${filesMax} files)`);
    this.#calls++;
    const copied = this.inOrder(conversation, () => this.#copy(message, entered));
    const ended = copied.catch(() => {});
    this.#copying.set(conversation, ended);
    await ended;
    this.#calls--;
    if (this.#copying.get(conversation) === ended) this.#copying.delete(conversation);
    return copied;
  }

  async #copy({ id, conversation, files, caption, extras, failure }: FileMessage, entered: (d: Entry) => void): Promise<void> {
    const { outbox } = this.#core;
    await this.#swept;
    this.#core.usable();
    const known = outbox.drafts.get(id);
    if (known) return entered(known);
    const described = files.map(describe);
    const records: FileRecord[] = [];
    try {
      for (const description of described) {
        const copy = { id: randomHex(16), type: description.type };
        description.size = await this.copies.add(copy, description.file, (size) => this.#admit(size, records), description.photo);
        records.push({ ...copy, size: description.size });
        // The server takes no empty upload. Ciphertext is never empty.
        if (description.size === 0 && !failure && !this.#core.gate.pins.has(conversation)) {
          throw new ParleyError("bad_request", `file "${description.name}" is empty`);
        }
      }
      const body = attachmentBody(caption, described);
      entered(outbox.drafts.enter(id, conversation, kindNumber(described[0]!.kind), undefined, body, extras, records, failure));
    } catch (e) {
      await Promise.allSettled(records.map((record) => this.copies.release(record)));
      throw e;
    }
  }

  #admit(size: number, copied: readonly FileRecord[]): void {
    if (size > bytesMax) throw new ParleyError("too_large", `file too large (${size} bytes)`);
    const all = [...this.all(), ...copied];
    if (all.length >= filesMax || all.reduce((sum, file) => sum + file.size, size) > bytesMax) {
      throw new ParleyError("outbox_full", `outbox is full (${all.length} files)`);
    }
  }

  /** Releases the copies of the drafts that a change of the store has recorded as sent or discarded. */
  applied(p: Pending): void {
    for (const { r, generation } of p.drafts) {
      if (!r.files || r.status !== "sent" || generation > p.generation) continue;
      const { conversation, seq } = r;
      void Promise.allSettled(r.files.map((file, i) => this.copies.release(file, { conversation, seq, media: r.media![i]! })));
      r.files = undefined;
    }
    // A resend passes the copies on to its new draft.
    const unused = p.dropped.flatMap((d) => d.r.files ?? []).filter((file) => !this.all().includes(file));
    for (const file of unused) this.copies.release(file).catch(() => {});
  }
}

/** The arguments of `Client.sendFiles`. `id` is the draft's. */
export interface FileMessage {
  readonly id: string;
  readonly conversation: string;
  readonly files: readonly OutgoingFile[];
  readonly caption: string;
  readonly extras: ExtrasRecord;
  /**
   * The private option `parleyFailure`, with which the React package takes over its queue of version 0.3.0. The draft is stored as
   * failed. Without files, it is a text.
   */
  readonly failure?: Failure | undefined;
}

/** Fills in a file's name, type and kind. */
function describe(given: OutgoingFile) {
  if (typeof given.file !== "object" || !given.file) throw new ParleyError("bad_request", "a file must be a Blob, a Uint8Array or {path}");
  const own = given.file as { readonly name?: string; readonly type?: string; readonly path?: string };
  const ownName = own.name ?? nameOfPath(String(own.path ?? ""));
  const name = given.name ?? ownName;
  const type = given.type || own.type || typeOfPath(name.includes(".") ? name : ownName);
  const fromCamera = /^(image\/|video\/(mp4|quicktime|3gp|webm|x-m4v|x-matroska))/i.test(type) || /\.(he?if|tiff?|dng|m4v)$/i.test(name);
  const photo = given.kind === "image" || given.kind === "video" || (fromCamera && given.kind !== "document");
  return { ...given, name, type, photo, kind: given.kind ?? attachmentKindOf(type), size: 0 };
}

function nameOfPath(path: string): string {
  const name = path.split(/[/\\]/).pop()!;
  try {
    return /^file:/i.test(path) ? decodeURIComponent(name) : name;
  } catch {
    return name; // the host refuses this URL
  }
}
