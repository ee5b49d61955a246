import type { AnyEvent } from "../api.js";
import { isEmpty, noChanges, type Changes, type DraftRecord, type LaneRecord } from "../store.js";
import type { Progress } from "../views.js";
import type * as wire from "../wire/schema.js";
import type { Conv } from "./conversation.js";

/** A draft, with what is not stored. */
export interface Entry {
  readonly r: DraftRecord;
  /** In which it is stored as it stands here; it is written only after. */
  generation: number;
  /** Under its number, and not refused for certain since: it may be at the server. */
  written: boolean;
  /** Was written before the last time, too, and that copy may be stored, or still arrive. */
  earlier: boolean;
  /** Was stored once; one that was not can be taken back. */
  stored: boolean;
  refused?: wire.Error;
  /** Hears that it was taken back. */
  takenBack?: () => void;
  /** The failed draft whose place it takes, as long as it may be taken back. */
  instead?: Entry;
  /** How far its files are uploaded. */
  progress?: Progress;
  /** For how many milliseconds with a connection it has waited for an earlier draft's upload. */
  waited?: number;
}

/** What happened since the last change of the store, so that all of it costs one
 * transaction. */
export class Pending {
  readonly changes: Changes = noChanges();
  readonly conversations = new Set<Conv>();
  readonly lanes = new Set<LaneRecord>();
  readonly drafts = new Set<Entry>();
  /** Drafts that are gone, for the app to know. */
  readonly dropped: Entry[] = [];
  meta = false;
  /** What is to be told of it. Of a message that is different, later ones say more. */
  readonly events: AnyEvent[] = [];
  /** Ranges that a restore took: own messages in them become failed drafts. */
  readonly lost: { conversation: string; from: number; to: number }[] = [];
  /** Resolves once it is applied, and rejects if it never will be. */
  readonly done: Promise<void>;
  #resolve!: () => void;
  #reject!: (e: unknown) => void;

  constructor(readonly generation: number) {
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.done.catch(() => {}); // most of the time nobody waits
  }

  get empty(): boolean {
    return isEmpty(this.changes) && !this.meta &&
      this.events.length + this.conversations.size + this.lanes.size + this.drafts.size + this.dropped.length + this.lost.length === 0;
  }

  drop(d: Entry): void {
    this.drafts.delete(d);
    this.dropped.push(d);
    this.changes.dropped.push(d.r.id); // its first write may be running
  }

  /** Takes back a `drop` of a draft that is stored. */
  keep(d: Entry): void {
    this.dropped.splice(this.dropped.indexOf(d), 1);
    this.changes.dropped.splice(this.changes.dropped.indexOf(d.r.id), 1);
  }

  /** Takes the messages of a range away, also those that were not stored yet. */
  cut(conversation: string, from: number, to: number): void {
    this.changes.cut.push({ conversation, from, to });
    this.changes.messages = this.changes.messages.filter((m) => m.conversation !== conversation || m.seq < from || m.seq > to);
  }

  gone(v: Conv): void {
    this.changes.gone.push(v.r.id);
    this.changes.messages = this.changes.messages.filter((m) => m.conversation !== v.r.id);
    this.conversations.delete(v);
  }

  /** Takes over what an earlier one, which could not be applied, was to do. */
  prepend(p: Pending): void {
    const c = this.changes;
    const cut = (id: string, seq: number) => c.gone.includes(id) || c.cut.some((x) => x.conversation === id && seq >= x.from && seq <= x.to);
    c.messages.unshift(...p.changes.messages.filter((m) => !cut(m.conversation, m.seq)));
    c.amendments.unshift(...p.changes.amendments);
    c.dropped.unshift(...p.changes.dropped);
    c.gone.unshift(...p.changes.gone);
    c.cut.unshift(...p.changes.cut);
    for (const v of p.conversations) this.conversations.add(v);
    for (const l of p.lanes) this.lanes.add(l);
    for (const d of p.drafts) this.drafts.add(d);
    this.dropped.unshift(...p.dropped);
    this.meta ||= p.meta;
    this.events.unshift(...p.events);
    this.done.then(() => p.settle(), (e: unknown) => p.settle(e));
  }

  settle(failed?: unknown): void {
    if (failed === undefined) this.#resolve();
    else this.#reject(failed);
  }
}
