import { ParleyError, reasonOf } from "../errors.js";
import type { DraftRecord } from "../store.js";
import { draftView } from "../views.js";
import { backoff, now } from "./clock.js";
import type { Core } from "./core.js";
import type { Entry } from "./pending.js";
import type { Session } from "./session.js";

/** How many drafts upload at once. */
const runningMax = 2;
/** After so many failures within one session, the connection is not the cause. The draft fails, so that later ones can go. */
const failuresMax = 8;
const progressEvery = 100;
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
  readonly session: Session;
  failures: number;
  retryAt: number;
}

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
    if (this.#core.stopped) return;
    for (const [conversation, queue] of this.#queues) {
      while (queue.ahead?.r.status !== "queued") {
        const [d] = queue.drafts;
        if (!d) {
          this.#queues.delete(conversation);
          break;
        }
        if (d.r.files && !d.r.media) {
          this.#start(d);
          break;
        }
        if (!this.#core.outbox.accepts(conversation)) break;
        this.remove(d);
        if (d.r.files) queue.ahead = d;
        this.#core.outbox.number(d);
      }
    }
  }

  #start(d: Entry): void {
    const { session, meta, gate } = this.#core;
    const encrypted = gate.pins.has(d.r.conversation);
    if (encrypted && this.#attempts.get(d)?.encrypted === false) {
      this.#attempts.delete(d);
      this.#running.get(d)?.abort(); // no more plaintext leaves the device
    }
    if (!session?.open || meta.restoring || !d.stored || this.#running.has(d) || this.#running.size >= runningMax) return;
    let attempts = this.#attempts.get(d);
    if (attempts?.session !== session) {
      attempts = { media: attempts?.media ?? [], encrypted, session, failures: 0, retryAt: 0 };
      this.#attempts.set(d, attempts);
    }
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

  async #upload(d: Entry, { media, failures }: Attempts, signal: AbortSignal): Promise<void> {
    let before = 0;
    let reportAt = 0;
    for (const [i, file] of d.r.files!.entries()) {
      const progress = (sent: number): void => {
        if (now() < reportAt || signal.aborted) return;
        reportAt = now() + progressEvery;
        this.#report(d, before + Math.min(sent, file.size), failures);
      };
      media[i] ??= await this.#core.files.copies.upload(d.r.conversation, file, { type: file.type, progress, signal });
      before += file.size;
    }
  }

  #failed(d: Entry, attempts: Attempts, error: ParleyError): void {
    attempts.failures++;
    if (temporary.includes(error.code) && (attempts.failures < failuresMax || !attempts.session.open)) {
      attempts.retryAt = now() + Math.max(backoff(attempts.failures - 1), error.retryAfter);
      this.#report(d, 0, attempts.failures);
      return;
    }
    this.remove(d);
    const file = draftView(d.r).attachments?.[attempts.media.length];
    const reason = file ? `${error.message} (file "${file.name}", type ${file.type})` : error.message;
    Object.assign(d.r, { status: "failed", code: -1, name: error.code, reason });
    this.#core.change().drafts.add(d);
  }

  #report(d: Entry, sent: number, failures: number): void {
    d.progress = { sent, failures };
    this.#core.emit({ drafts: [{ order: d.r.order, draft: draftView(d.r, d.progress) }] });
  }
}

/** Returns a draft as the store keeps it. A waiting one looks failed to a tab with an older SDK, which would send it without a number. */
export function storedDraft(r: DraftRecord): DraftRecord {
  if (r.status === "sent") return { ...r, text: undefined, data: undefined, metadata: undefined, card: undefined, files: undefined };
  return r.waiting ? { ...r, status: "failed", code: -1, name: "unsupported" } : { ...r };
}
