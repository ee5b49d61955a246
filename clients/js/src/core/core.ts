import type { AnyEvent, Connection, Item, Options } from "../api.js";
import { closedError, ParleyError } from "../errors.js";
import type { FoundOwner } from "../owner.js";
import * as ranges from "../ranges.js";
import type { MessageRecord, MetaRecord, Saved, Store } from "../store.js";
import { conversationData, draftView } from "../views.js";
import { randomHex } from "../wire/bytes.js";
import type { Subprotocol } from "../wire/codec.js";
import { Amender } from "./amender.js";
import { createCalls, type Calls } from "./calls.js";
import { atMost, now, pause, ServerClock, waitMax } from "./clock.js";
import { connect } from "./connect.js";
import { blankRecord, Conv } from "./conversation.js";
import { DraftFiles } from "./draft-files.js";
import { Erasures } from "./erasure.js";
import { Gate, providerOf } from "./gate.js";
import type { Hooks } from "./hooks.js";
import { Inbox } from "./inbox.js";
import { Live } from "./live.js";
import { Marks } from "./marks.js";
import { MessageCache, storedCount } from "./message-cache.js";
import { Names } from "./names.js";
import { OfflineExpiry } from "./offline-expiry.js";
import { Outbox } from "./outbox.js";
import { stoppedPatch, type Patch } from "./patch.js";
import { Pending } from "./pending.js";
import { Preferences } from "./preferences.js";
import { Puller } from "./pull.js";
import { QueuedChanges } from "./queued-changes.js";
import { Replies } from "./replies.js";
import { Restorer } from "./restore.js";
import type { Session } from "./session.js";
import { Silences } from "./silences.js";
import { SpareCards } from "./spare-cards.js";
import { asStoreError, readMax, StoreWriter } from "./store-writer.js";
import { Syncer } from "./sync.js";
import { ThreadMarks } from "./thread-marks.js";
import { Typing } from "./typing.js";
import { Waiting } from "./waiting.js";
import { Uploads } from "./uploads.js";

export interface CoreOptions {
  readonly url: string;
  readonly token: Options["token"];
  readonly device: { readonly name: string; readonly platform: string };
  readonly subjectClaim?: string | undefined;
  readonly newDevice?: boolean | undefined;
  readonly subprotocol: Subprotocol;
  readonly webSocket: NonNullable<Options["webSocket"]>;
  readonly messagesMax: number;
  readonly catchUpMax: number;
  readonly encryption?: Options["encryption"];
  readonly hooks?: Hooks | undefined;
}

/** How long `close` waits for answers to what is on its way. */
const closeWait = 3_000;
/** A smaller change of the clock's offset is neither stored nor reported. */
const offsetStep = 2_000;

/** The device: everything but tabs. One tab of a browser has it, and tells the others. */
export class Core {
  meta: MetaRecord;
  readonly conversations = new Map<string, Conv>();
  readonly clock = new ServerClock();
  readonly writer = new StoreWriter(this);
  readonly cache = new MessageCache(this);
  readonly erasures = new Erasures(this);
  readonly outbox = new Outbox(this);
  readonly files = new DraftFiles(this);
  readonly uploads = new Uploads(this);
  readonly changes = new QueuedChanges(this);
  readonly preferences = new Preferences(this);
  readonly names = new Names(this);
  readonly inbox = new Inbox(this);
  readonly amender = new Amender(this);
  readonly sync = new Syncer(this);
  readonly pulls = new Puller(this);
  readonly marks = new Marks(this);
  readonly threadMarks = new ThreadMarks(this);
  readonly spareCards = new SpareCards(this);
  readonly waiting = new Waiting(this);
  readonly restorer = new Restorer(this);
  readonly live = new Live(this);
  readonly typing = new Typing(this);
  readonly replies = new Replies(this);
  readonly silences = new Silences(this);
  readonly expiry = new OfflineExpiry(this);
  readonly calls: Calls = createCalls(this);
  readonly gate = new Gate(this);

  session: Session | undefined;
  connection: Connection = { status: "offline" };
  /** Why the client gave up. */
  stopped: ParleyError | undefined;
  readonly stopping = new AbortController();
  /** Ends the current connection, or the attempt to make one. */
  attempt = new AbortController();

  #attention: number | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #connecting: Promise<void> | undefined;
  readonly #onlineWaiters = new Set<() => void>();
  #lastAttemptFailed = false;
  /** Wakes the pause before the next attempt to connect. */
  nudge: () => void = () => {};
  /** Calls the token function again, if an attempt waits for it. */
  askAgain: () => void = () => {};
  /** The network has changed during this attempt, so no pause follows if it fails. */
  hurried = false;

  private constructor(readonly o: CoreOptions, readonly store: Store, readonly emit: (patch: Patch) => void, meta: MetaRecord) {
    this.meta = meta;
    this.clock.offset = meta.clockOffset ?? 0;
  }

  /** Takes over what the store holds. If there is no token, the store must name its user, or else a late token is awaited. */
  static async load(o: CoreOptions, store: Store, owner: FoundOwner, emit: (patch: Patch) => void): Promise<Core> {
    const saved = await store.load("user" in owner ? owner : undefined);
    if (!("user" in owner)) {
      if (!saved.meta) {
        if ("then" in owner) return Core.load(o, store, await owner, emit);
        await store.close();
        throw owner;
      }
      owner = { tenant: 0, ...saved.meta };
    }
    // Keys that outlive the core's store keep their device.
    const recalled = saved.meta || typeof o.encryption !== "object" ? undefined : await (await providerOf(o.encryption)).recall(store, owner);
    const core = new Core(o, store, emit, saved.meta ?? {
      ...owner, device: recalled?.device ?? randomHex(16), incarnation: 0n, restoring: false, cursor: new Uint8Array(), stream: 0n, streams: [], nextOrder: 1, bodyMax: 0,
    });
    for (const id of recalled?.pins ?? []) core.gate.pins.add(id);
    await core.#takeOver(saved);
    if (o.newDevice) core.meta = { ...core.meta, device: randomHex(16) };
    if (saved.meta === undefined || o.newDevice) core.putMeta();
    return core;
  }

  async #takeOver(saved: Saved): Promise<void> {
    for (const r of saved.conversations) {
      const v = new Conv(r);
      // An older SDK stored it without its metadata or encryption: sync everything once.
      if (v.stated && !r.left && (r.metadata === undefined || r.groupEntries === undefined)) this.meta.cursor = new Uint8Array();
      if (r.encryptedSince) this.gate.pins.add(r.id);
      this.conversations.set(r.id, v);
      this.cache.size += storedCount(r, r.held);
      // Finds the messages again that were not folded into the counts.
      for (const [from, to] of ranges.within(r.held, r.counted + 1, r.last)) {
        for (const m of await this.store.messages(r.id, from, to, readMax)) v.count(m.seq, this.inbox.tallyOf(m, 0));
      }
      v.fold();
    }
    this.outbox.load(saved.lanes, saved.drafts);
    this.changes.load();
  }

  start(): void {
    this.o.hooks?.pause.attach(this);
    this.gate.start();
    this.files.start();
    this.expiry.start();
    if (this.meta.erasing) this.putMeta();
    for (const v of this.conversations.values()) this.silences.check(v);
    this.#connecting = connect(this);
  }

  /** What another tab, or this one, is to know at first. */
  snapshot(): Patch {
    const all = [...this.outbox.drafts.values()].filter((d) => d.r.status !== "sent");
    return {
      user: this.meta.user, device: this.meta.device, bodyMax: this.meta.bodyMax, features: this.meta.features, connection: this.connection,
      clockOffset: this.meta.clockOffset,
      conversations: [...this.conversations.values()].filter((v) => v.stated).map((v) => (v.shown ??= conversationData(v, this.meta.user, this.meta.readOnly))),
      drafts: all.map((d) => ({ order: d.r.order, draft: draftView(d.r, d.progress) })),
    };
  }

  /** What the next change of the store takes. */
  change(): Pending {
    return this.writer.change();
  }

  /** Has a conversation stored, and shown. */
  put(v: Conv): void {
    this.change().conversations.add(v);
  }

  putMeta(): void {
    this.change().meta = true;
  }

  /** Resolves once what has gathered is durable; at once if there is nothing. */
  async settled(): Promise<void> {
    if (this.writer.running) await this.committed();
  }

  /** Stops the client because its store failed. */
  storeBroke(e: unknown): void {
    this.giveUp(asStoreError(e));
  }

  /** Resolves once everything so far is durable. */
  async committed(): Promise<void> {
    if (this.stopped) throw this.stopped;
    const p = this.change();
    await p.done;
  }

  // -------------------------------------------------------------------------
  // Telling
  // -------------------------------------------------------------------------

  /** Has an event told once what has happened is durable. */
  note(...events: AnyEvent[]): void {
    this.change().events.push(...events);
  }

  connectionIs(c: Connection): void {
    if (this.o.hooks?.pause.asleep) return;
    this.connection = c;
    this.emit({ connection: c });
    if (c.status !== "connecting") this.#lastAttemptFailed = c.status === "offline";
    if (c.status === "offline") {
      this.changes.defer();
      this.wakeOnline();
    } else if (c.status === "online") {
      this.changes.pump();
      void this.preferences.pump();
      void this.names.fetch();
      void this.expiry.confirm();
      for (const v of this.conversations.values()) void this.spareCards.send(v);
    }
  }

  /** Whether a call should not wait for a connection: the client is paused, or its last connection or attempt has failed. */
  get offline(): boolean {
    return !this.session && (this.#lastAttemptFailed || this.connection.status === "offline");
  }

  /** Returns stored items as the app gets them: with streamed text, and with the user's queued changes. */
  shown(items: readonly Item[]): Item[] {
    this.o.hooks?.shown(items);
    return this.replies.items(this.changes.overlay(items));
  }

  // -------------------------------------------------------------------------
  // What is held
  // -------------------------------------------------------------------------

  /** Reads stored messages, without the erased users that the store still names. */
  async messages(id: string, from: number, to: number, max: number): Promise<MessageRecord[]> {
    const { erasing } = this.meta; // the pass may end during the read
    return this.erasures.anonymized(await this.store.messages(id, from, to, max), this.meta.erasing ?? erasing);
  }

  /** A conversation, made if it is new. */
  known(id: string): Conv {
    let v = this.conversations.get(id);
    if (!v) {
      v = new Conv(blankRecord(id, this.meta.incarnation));
      this.conversations.set(id, v);
    }
    return v;
  }

  /** Whether `v` is still the device's copy of its conversation. */
  holds(v: Conv): boolean {
    return this.conversations.get(v.r.id) === v;
  }

  // -------------------------------------------------------------------------
  // The clock, and the end
  // -------------------------------------------------------------------------

  /** Takes the server's time, in milliseconds. */
  timeIs(time: number): void {
    this.clock.set(time);
    const clockOffset = Math.round(this.clock.offset);
    if (Math.abs(clockOffset - (this.meta.clockOffset ?? 0)) < offsetStep) return;
    this.meta.clockOffset = clockOffset;
    this.putMeta();
    this.emit({ clockOffset });
  }

  /** Has `tend` run at a time. */
  attend(at: number): void {
    if (this.#attention !== undefined && at >= this.#attention) return;
    this.#attention = at;
    this.#setTimer();
  }

  #setTimer(): void {
    clearTimeout(this.#timer);
    const wait = this.#attention! - now();
    if (wait > 0) this.#timer = setTimeout(() => this.#setTimer(), Math.min(wait, waitMax));
    else queueMicrotask(() => this.tend());
  }

  /** Does what the clock asks for, if it is time. A tab in the background has slow
   * timers, so this is also called when something comes. */
  tend(): void {
    this.o.hooks?.pause.wake();
    if (this.#attention === undefined || this.stopped || now() < this.#attention) return;
    this.#attention = undefined;
    const s = this.session;
    if (s && s.open) {
      if (s.syncAgain && !s.syncing) this.sync.start(s);
      this.marks.send(s);
      this.threadMarks.send();
      this.pulls.more(s);
      this.inbox.askDelayed();
      this.changes.pump();
      void this.preferences.pump();
    }
    this.outbox.pump();
  }

  /** Throws when the client is of no further use. */
  usable(): void {
    if (this.stopped) throw this.stopped;
  }

  /** Stops the client for good. */
  giveUp(e: ParleyError): void {
    if (this.stopped) return;
    this.stopped = e;
    this.stopping.abort();
    this.attempt.abort();
    this.nudge();
    this.writer.retry();
    this.wakeOnline();
    this.live.close();
    this.typing.clear();
    this.uploads.close();
    this.silences.close();
    this.expiry.close();
    void this.gate.close();
    clearTimeout(this.#timer);
    if (e.code !== "closed") this.emit(stoppedPatch(e));
  }

  /** Sends what is on its way for a moment, ends the connection, and closes the store. */
  async close(): Promise<void> {
    if (!this.stopped) {
      const deadline = now() + closeWait;
      while (this.session && now() < deadline && !this.meta.restoring && this.#busy(this.session)) {
        await pause(5);
      }
      this.changes.defer();
      await atMost(closeWait, this.committed());
    }
    this.giveUp(closedError());
    await atMost(closeWait, this.#connecting); // the app may owe it a token
    await atMost(closeWait, this.writer.running);
    await atMost(closeWait, this.gate.close());
    await this.store.close();
  }

  #busy(s: Session): boolean {
    if (s.open) this.marks.send(s, true);
    return s.sends > 0 || this.outbox.sendable || this.uploads.busy || this.changes.size > 0 || this.marks.waiting || this.threadMarks.waiting || !!this.gate.layer?.reporting;
  }

  /** Resolves when there is a session, or rejects. Unless it is `patient`, it rejects as soon as the client is `offline`. */
  async online(within: number, patient = true): Promise<Session> {
    const deadline = now() + within;
    for (;;) {
      this.usable();
      if (this.session && this.session.open) return this.session;
      const left = deadline - now();
      if (left <= 0 || (!patient && this.offline)) throw new ParleyError("network", "not connected");
      let wake = () => {};
      await pause(left, (over) => this.#onlineWaiters.add((wake = over)));
      this.#onlineWaiters.delete(wake);
    }
  }

  wakeOnline(): void {
    for (const wake of this.#onlineWaiters) wake();
  }
}
