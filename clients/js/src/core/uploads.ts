import { ParleyError, reasonOf } from "../errors.js";
import type { DraftRecord, FileRecord } from "../store.js";
import type { Upload } from "../upload.js";
import { draftView } from "../views.js";
import { backoff, now } from "./clock.js";
import type { Core } from "./core.js";
import type { Entry } from "./pending.js";
import type { Session } from "./session.js";

/** How many drafts upload at once. */
const runningMax = 2;
/** After so many failures without progress, the draft fails. */
const failuresMax = 8;
const progressEvery = 100;
/** After so much time with a connection, a draft behind an upload says why it waits, and then goes first. */
const explainAfter = 5_000;
const overtakeAfter = 300_000;
const reviewEvery = 1_000;
const temporary = ["network", "interrupted", "overloaded", "stopping", "unavailable", "stale_epoch"];

/** The drafts of a conversation that have no number yet. */
interface Queue {
  readonly drafts: Entry[];
  /** A draft with files that is in the lane. Later ones wait for its receipt, because it may need another upload. */
  ahead?: Entry;
}

interface Attempts {
  /** The files that are uploaded. */
  readonly media: string[];
  /** Whether the conversation was known to be encrypted when they began. */
  readonly encrypted: boolean;
  session: Session;
  /** Of the next file. */
  upload?: Upload | undefined;
  /** Since the last progress, in any session. */
  failures: number;
  retryAt: number;
}

const uploads = ({ r }: Entry): boolean => !!r.files && !r.media;

/**
 * The first stage of the outbox. A number must always stand for the same body, and the body names the uploads. So a draft with
 * files gets its number once they are uploaded, and the conversation's later drafts wait here with it. So does every draft
 * that cannot leave now; see `Outbox.accepts`.
 */
export class Uploads {
  readonly #core: Core;
  readonly #queues = new Map<string, Queue>();
  readonly #running = new Map<Entry, AbortController>();
  readonly #attempts = new WeakMap<Entry, Attempts>();
  readonly #repeated = new WeakSet<Entry>();
  /** When the waiting times were last counted, and in which session. */
  #reviewed = 0;
  #reviewedIn: Session | undefined;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Whether a new draft of a conversation must wait here. */
  holds(conversation: string): boolean {
    return this.#queues.has(conversation);
  }

  /** Whether a new draft of a conversation must wait for one with files. */
  holdsFiles(conversation: string): boolean {
    const queue = this.#queues.get(conversation);
    return !!queue && (!!queue.ahead || queue.drafts.some((d) => d.r.files));
  }

  /** Whether an upload is in flight. */
  get busy(): boolean {
    return this.#running.size > 0;
  }

  #queueOf({ r }: Entry): Queue {
    const queue = this.#queues.get(r.conversation) ?? { drafts: [] };
    this.#queues.set(r.conversation, queue);
    return queue;
  }

  /** Takes a queued draft that is waiting or has files. */
  add(d: Entry): void {
    if (d.r.waiting) this.#queueOf(d).drafts.push(d);
    else this.#queueOf(d).ahead = d;
  }

  /** Takes a draft out, and stops its upload. */
  remove(d: Entry): void {
    const queue = this.#queueOf(d);
    if (queue.ahead === d) delete queue.ahead;
    if (d.r.waiting) queue.drafts.splice(queue.drafts.indexOf(d), 1);
    d.r.waiting = undefined;
    this.#running.get(d)?.abort();
    if (d.r.files) this.#review(queue, 0);
    else this.#forgetWait(d);
  }

  /** Puts a draft without files, and the earlier ones like it, before the files that they wait for. */
  sendFirst(d: Entry): void {
    if (!d.r.waiting || d.r.files) return;
    const queue = this.#queueOf(d);
    const before = queue.drafts.slice(0, queue.drafts.indexOf(d) + 1);
    // The drafts swap their places, which one transaction stores. None of them has a number.
    const places = before.map(({ r }) => r.order);
    [...before.filter(({ r }) => !r.files), ...before.filter(({ r }) => r.files)].forEach((moved, i) => {
      queue.drafts[i] = moved;
      moved.r.order = places[i]!;
      this.#core.change().drafts.add(moved);
    });
    this.#review(queue, 0);
  }

  #forgetWait(d: Entry): void {
    delete d.waited;
    delete d.progress;
  }

  /** Adds to the waiting time of the drafts behind an upload. Returns the last of them that has waited too long. */
  #review({ drafts }: Queue, passed: number): Entry | undefined {
    let behind = false;
    let overdue;
    for (const d of drafts) {
      behind ||= uploads(d);
      if (d.r.files) continue;
      const explained = !!d.progress;
      if (behind)
        d.waited = (d.waited ?? -passed) + passed; // a new draft has not waited for all of that time
      else this.#forgetWait(d);
      if (d.waited! >= explainAfter) d.progress = { sent: 0, failures: 0, behindUpload: true };
      if (d.waited! >= overtakeAfter) overdue = d;
      if (explained !== !!d.progress) this.#core.change().drafts.add(d);
    }
    return overdue;
  }

  /**
   * Takes back a draft that was refused with `no_media`, and returns whether it did. The server deletes an upload after a day,
   * and a plain upload is of no use once encryption is on.
   */
  repeat(d: Entry): boolean {
    if (!d.r.files || this.#repeated.has(d)) return false;
    this.#repeated.add(d);
    this.#attempts.delete(d);
    Object.assign(d.r, { media: undefined });
    for (const file of d.r.files) file.ticket = undefined;
    d.written = d.earlier = false;
    delete d.refused;
    delete d.progress;
    this.putBack(d);
    return true;
  }

  /** Makes a draft that has left its lane the first that waits. */
  putBack(d: Entry): void {
    this.remove(d);
    Object.assign(d.r, { waiting: true, stream: 0n, number: 0 });
    this.#queueOf(d).drafts.unshift(d);
  }

  close(): void {
    for (const controller of this.#running.values()) controller.abort();
  }

  /** Moves the drafts that are ready to their lanes, and starts uploads. */
  pump(): void {
    const { stopped, session, gate } = this.#core;
    if (stopped) return;
    for (const [d, controller] of this.#running) {
      if (gate.pins.has(d.r.conversation) && !this.#attempts.get(d)?.encrypted) controller.abort(); // no more plaintext leaves the device
    }
    const due = session?.open && now() >= this.#reviewed + reviewEvery;
    const passed = this.#reviewedIn === session ? now() - this.#reviewed : 0;
    if (due) {
      this.#reviewed = now();
      this.#reviewedIn = session;
    }
    for (const [conversation, queue] of this.#queues) {
      const overdue = due && this.#review(queue, passed);
      if (overdue) this.sendFirst(overdue);
      while (queue.ahead?.r.status !== "queued") {
        const [d] = queue.drafts;
        if (!d) {
          this.#queues.delete(conversation);
          break;
        }
        if (uploads(d)) {
          this.#start(d);
          if (session?.open && queue.drafts.length > 1) this.#core.attend(this.#reviewed + reviewEvery);
          break;
        }
        if (!this.#core.outbox.accepts(conversation)) break;
        this.remove(d);
        if (d.r.files) queue.ahead = d;
        this.#core.outbox.number(d);
      }
    }
  }

  /** Whether a draft's files are in a store that has failed. The draft must not fail for that, because the next start sends it. */
  #filesLeft(d: Entry): boolean {
    return this.#core.outbox.isLeft(d) || !!(this.#core.store as { unusable?: unknown }).unusable;
  }

  #start(d: Entry): void {
    const { session, meta, gate } = this.#core;
    if (!session?.open || meta.restoring || !d.stored || this.#running.has(d) || this.#running.size >= runningMax) return;
    if (this.#filesLeft(d)) return;
    // A kept ticket bypasses the gate, so the sync must first say whether encryption has begun. Its end pumps the outbox.
    if (!session.synced && d.r.files!.some((file) => file.ticket)) return;
    const encrypted = gate.pins.has(d.r.conversation);
    let attempts = this.#attempts.get(d);
    if (attempts?.encrypted !== encrypted) {
      attempts = { media: [], encrypted, session, failures: 0, retryAt: 0 };
      this.#attempts.set(d, attempts);
      for (const file of d.r.files!) if (encrypted && !file.ticket?.sealed) file.ticket = undefined;
    }
    if (attempts.session !== session) attempts.retryAt = 0;
    attempts.session = session;
    if (now() < attempts.retryAt) this.#core.attend(attempts.retryAt);
    else void this.#attempt(d, attempts);
  }

  async #attempt(d: Entry, attempts: Attempts): Promise<void> {
    const controller = new AbortController();
    this.#running.set(d, controller);
    try {
      await this.#upload(d, attempts, controller.signal);
      if (!controller.signal.aborted) Object.assign(d.r, { media: attempts.media });
    } catch (e) {
      if (!controller.signal.aborted) this.#failed(d, attempts, e instanceof ParleyError ? e : new ParleyError("unavailable", reasonOf(e)));
    }
    this.#running.delete(d);
    this.#core.outbox.pump();
  }

  async #upload(d: Entry, attempts: Attempts, signal: AbortSignal): Promise<void> {
    let reportAt = 0;
    const progress = (sent: number): void => {
      if (now() < reportAt || signal.aborted) return;
      reportAt = now() + progressEvery;
      this.#report(d, attempts, sent);
    };
    for (const file of d.r.files!.slice(attempts.media.length)) {
      attempts.upload ??= await this.#uploadOf(d, file, attempts);
      const options = { type: file.type, progress, signal };
      attempts.media.push(await this.#core.files.copies.upload(d.r.conversation, file, options, attempts.upload));
      attempts.upload = undefined;
      attempts.failures = 0;
    }
  }

  async #uploadOf(d: Entry, file: FileRecord, attempts: Attempts): Promise<Upload> {
    return new (await import("../upload-blob.js")).Upload(file.ticket, {
      keep: (ticket) => {
        if (!d.r.waiting || this.#core.stopped) return; // it was discarded meanwhile
        file.ticket = ticket;
        this.#core.change().drafts.add(d);
      },
      advanced: () => (attempts.failures = 0),
    });
  }

  #failed(d: Entry, attempts: Attempts, error: ParleyError): void {
    if (this.#filesLeft(d)) return;
    const mayPass = temporary.includes(error.code);
    if (mayPass && ++attempts.failures < failuresMax) {
      attempts.retryAt = now() + Math.max(backoff(attempts.failures - 1), error.retryAfter);
      this.#report(d, attempts, attempts.upload?.offset ?? 0);
      return;
    }
    this.remove(d);
    if (!mayPass) d.r.files![attempts.media.length]!.ticket = undefined; // otherwise a resend continues
    const file = draftView(d.r).attachments?.[attempts.media.length];
    const reason = file ? `${error.message} (file "${file.name}", type ${file.type})` : error.message;
    Object.assign(d.r, { status: "failed", code: -1, name: error.code, reason });
    this.#core.change().drafts.add(d);
  }

  /** `sent` is of the file that is being uploaded. Its ciphertext is a little longer. */
  #report(d: Entry, { media, failures }: Attempts, sent: number): void {
    const sizes = d.r.files!.map(({ size }) => size);
    d.progress = { sent: sizes.slice(0, media.length).reduce((a, b) => a + b, Math.min(sent, sizes[media.length]!)), failures };
    this.#core.emit({ drafts: [{ order: d.r.order, draft: draftView(d.r, d.progress) }] });
  }
}

/** Returns a draft as the store keeps it. */
export function storedDraft(r: DraftRecord): DraftRecord {
  if (r.status === "sent") return { ...r, text: undefined, data: undefined, metadata: undefined, card: undefined, files: undefined };
  return { ...r };
}
