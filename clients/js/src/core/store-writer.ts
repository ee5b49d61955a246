import { reasonOf, StoreError } from "../errors.js";
import { isEmpty, noChanges, type Changes, type MessageRecord, type Store } from "../store.js";
import { backoff, pause } from "./clock.js";
import type { Core } from "./core.js";
import { messageEvents, patchOf } from "./patch.js";
import { Pending } from "./pending.js";
import { storedDraft } from "./uploads.js";

/** How many messages are read from the store at once. */
export const readMax = 1000;

/**
 * The loop that writes to the store. It commits all pending changes in one transaction, and only then releases what
 * depends on them: drafts to the server, acknowledgements and events.
 */
export class StoreWriter {
  /** The generation that was applied last. */
  applied = 0;
  /** Set while the loop runs. */
  running: Promise<void> | undefined;
  /** Ends the pause before a full store is tried again. */
  retry: () => void = () => {};

  readonly #core: Core;
  #pending = new Pending(1);
  #fullTries = 0;
  #evicted = false;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Returns the next batch, and schedules its write. */
  change(): Pending {
    this.running ??= Promise.resolve().then(() => this.#run());
    return this.#pending;
  }

  async #run(): Promise<void> {
    try {
      while (!this.#pending.empty && !this.#core.stopped) await this.#apply();
      if (this.#core.stopped) this.#pending.settle(this.#core.stopped);
    } catch (e) {
      this.#core.giveUp(asStoreError(e));
      this.#pending.settle(this.#core.stopped);
    } finally {
      this.running = undefined;
      const p = this.#pending;
      if (p.empty) {
        // There is nothing to store, so release the callers that wait.
        this.#pending = new Pending(p.generation + 1);
        p.settle(this.#core.stopped);
      } else if (!this.#core.stopped) {
        this.change();
      }
    }
  }

  async #apply(): Promise<void> {
    for (let lost = this.#pending.lost.shift(); lost !== undefined; lost = this.#pending.lost.shift()) await this.#unsend(lost);
    const p = this.#pending;
    this.#pending = new Pending(p.generation + 1);
    const changes = this.#fill(p);
    const ready = [...p.conversations].filter((v) => this.#core.holds(v)).map((v) => ({ v, r: v.r, tail: v.r.tail, prefix: v.prefix() }));
    let amended: MessageRecord[] = [];
    try {
      if (changes !== undefined) {
        if (this.#core.meta.erasing) await this.#core.erasures.step(changes);
        amended = await this.#core.store.apply(changes);
      }
    } catch (e) {
      await this.#storeFailed(p, asStoreError(e));
      return;
    }
    this.#fullTries = 0;
    this.#evicted = false;
    this.applied = p.generation;
    for (const d of p.drafts) {
      d.stored = true;
      delete d.instead;
    }
    for (const { v, r, tail, prefix } of ready) {
      if (!this.#core.holds(v) || v.r !== r || !v.stated) continue; // removed, or from before a restore
      v.tellable = Math.max(v.tellable, tail);
      v.durable = prefix;
    }
    const different = this.#core.amender.changed(this.#core.erasures.anonymized(amended));
    const arrived = await messageEvents(
      this.#core,
      ready.map((r) => r.v),
    );
    this.#core.files.applied(p);
    this.#core.emit(patchOf(this.#core, p, [...different, ...arrived]));
    p.settle();
    for (const { v } of ready) this.#core.marks.due(v);
    for (const { v } of ready) if (v.r.spareCards?.length) void this.#core.spareCards.send(v);
    this.#core.outbox.pump();
    for (const { v } of ready) if (this.#core.holds(v)) this.#core.cache.trimRoom(v);
    this.#core.cache.trim();
  }

  /** Returns the records of a batch, or undefined if it has nothing to store. */
  #fill(p: Pending): Changes | undefined {
    const c: Changes = { ...noChanges(), ...p.changes };
    if (p.meta) c.meta = { ...this.#core.meta };
    c.conversations = [...p.conversations].filter((v) => this.#core.holds(v)).map((v) => v.snapshot());
    c.lanes = [...p.lanes].map((l) => ({ ...l }));
    c.drafts = [...p.drafts].filter((d) => this.#core.outbox.drafts.get(d.r.id) === d).map(({ r }) => storedDraft(r));
    c.dropped = c.dropped.filter((id) => !this.#core.outbox.drafts.has(id)); // a key can be used again
    return isEmpty(c) ? undefined : c;
  }

  /**
   * A failed write stops the client, because memory and the store would differ. There are three exceptions. A store that was
   * cleared is written again. A browser's default store continues in memory, unless evicting messages makes room. Any other
   * that is full rejects new drafts and evicts messages, and the rest of the batch waits for a retry.
   */
  async #storeFailed(p: Pending, e: StoreError): Promise<void> {
    this.#pending.prepend(p);
    if (e.lost) {
      this.#report(e);
      this.#storeAll();
      return;
    }
    const store: Store & { full?: boolean; fallBack?(e: StoreError): boolean } = this.#core.store;
    if (store.fallBack && e.code === "store_full" && !this.#evicted) {
      this.#evicted = true;
      this.#core.cache.trim(0);
      return;
    }
    if (store.fallBack?.(e)) {
      this.#core.emit({ inMemory: true, full: store.full });
      this.#report(e);
      this.#core.outbox.leaveStore();
      this.#storeAll();
      return;
    }
    if (e.code !== "store_full") throw e;
    const back = this.#core.outbox.takeBack();
    if (back.length > 0 || this.#fullTries === 0) this.#report(e);
    if (back.length > 0) return;
    this.#core.cache.trim(0);
    await pause(backoff(this.#fullTries++), (over) => (this.retry = over));
  }

  /** Writes all state in memory to a store that was cleared. Its messages are lost. */
  #storeAll(): void {
    const p = this.change();
    p.changes.messages.length = p.changes.amendments.length = 0;
    p.meta = true;
    this.#core.cache.size = 0;
    for (const v of this.#core.conversations.values()) {
      v.r.held = [];
      v.r.known = v.sure = Infinity;
      v.reread = undefined;
      v.r.doubt = [];
      v.r.tail = v.tellable = v.told;
      v.untold.clear();
      v.r.confirmedDelivered = Math.max(v.r.confirmedDelivered, v.durable);
      p.conversations.add(v);
      this.#core.pulls.want(v);
    }
    this.#core.outbox.storeAll();
  }

  /** Turns this device's messages in a range that a restore lost into failed drafts. */
  async #unsend(lost: { conversation: string; from: number; to: number }): Promise<void> {
    let { from } = lost;
    for (;;) {
      const messages = await this.#core.messages(lost.conversation, from, lost.to, readMax);
      for (const m of messages)
        if (m.from === this.#core.meta.user && !m.deleted && this.#core.outbox.isOurs(m.stream)) this.#core.outbox.drafts.unsend(m);
      if (messages.length < readMax) return this.#core.outbox.detachReplies(lost);
      from = messages.at(-1)!.seq + 1;
    }
  }

  #report(e: StoreError): void {
    this.#core.emit({ events: [{ type: "trouble", error: e.toFailure() }] });
  }
}

/** Treats an unknown error as a broken store. */
export function asStoreError(e: unknown): StoreError {
  return e instanceof StoreError ? e : new StoreError("store_broken", reasonOf(e), e);
}
