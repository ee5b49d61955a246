import type { Item, Message, Reaction } from "../api.js";
import { describesFiles, readAttachments } from "../attachment.js";
import { cardView } from "../card.js";
import { ParleyError } from "../errors.js";
import { pollOf } from "../poll.js";
import type { ChangeRecord } from "../store.js";
import { fromHex, utf8 } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { Asker } from "./ask.js";
import { backoff, now } from "./clock.js";

/** How many changes can wait, and the characters of those that are stored. */
const changesMax = 1_000;
const charactersMax = 1024 * 1024;
/** After so many milliseconds without an answer, a change is stored: the network may be dropping packets. */
const answerWait = 500;
/** The codes after which a stored change is sent again. */
export const temporary = ["network", "overloaded", "stopping", "unavailable", "disk_full", "stale_epoch", "slow_mode"];

type Change = Omit<ChangeRecord, "origin">;

interface Queued {
  readonly r: ChangeRecord;
  /** Set while the call waits for the server. Without it, the change is deferred: stored, and shown as if it was made. */
  caller?: { resolve(stored?: Promise<void>): void; reject(e: unknown): void };
  /** Set while it is being checked or sent. */
  running?: boolean;
  retryAt?: number;
  /** Set if it is stored although its call still waits. */
  overdue?: boolean;
}

const keyOf = ({ conversation, seq }: Pick<Change, "conversation" | "seq">): string => conversation + seq;

/**
 * Sends edits and reactions, in order for each message. With a connection, a call ends with the server's answer. Without one, the
 * change is deferred. Both kinds can be repeated without harm, so they need no number.
 */
export class QueuedChanges extends Asker {
  #queue: Queued[] = [];

  /** How many changes the server has not confirmed. */
  get size(): number {
    return this.#queue.length;
  }

  load(): void {
    this.#queue = (this.core.meta.changes ?? []).map((r) => ({ r }));
  }

  /** After a restore of the server, a sequence can be another message's. After one of this store, a change can be outdated. */
  get #origin(): string {
    return `${this.core.meta.device} ${this.core.meta.incarnation}`;
  }

  async submit(change: Change): Promise<void> {
    const { core } = this;
    core.usable();
    const last = core.conversations.get(change.conversation)?.r.last ?? 0;
    const exists = Number.isInteger(change.seq) && change.seq >= 1 && change.seq <= last;
    // Only a store with side records is known to outlive the process.
    if (!core.store.sideRecords || !exists) {
      if (exists) await this.#check(change);
      return this.#send(change, false);
    }
    if (JSON.stringify(change).length > charactersMax) throw new ParleyError("too_large", "request too large");
    if (this.size >= changesMax || JSON.stringify([core.meta.changes, change]).length > charactersMax) {
      throw new ParleyError("outbox_full", `outbox is full (${this.size} edits and reactions)`);
    }
    const queued: Queued = { r: { ...change, origin: this.#origin } };
    const timer = setTimeout(() => {
      queued.overdue = true;
      this.#save();
    }, answerWait);
    await new Promise<void>((resolve, reject) => {
      queued.caller = { resolve, reject };
      void this.#enter(queued);
    }).finally(() => clearTimeout(timer));
  }

  /** A change takes its place before it is checked, so that later ones cannot overtake it. */
  async #enter(queued: Queued): Promise<void> {
    this.#queue.push(queued);
    queued.running = true;
    const error = await this.#check(queued.r).catch((e: ParleyError) => e);
    queued.running = false;
    if (error) this.#end(queued, error);
    else if (this.core.offline || this.#queue.some(({ r, caller }) => !caller && keyOf(r) === keyOf(queued.r))) this.defer([queued]);
    this.pump();
  }

  /** Rejects an edit that would destroy the description of files. Offline, it also rejects one that the server is sure to refuse. */
  async #check({ conversation, seq, emoji, text, data = "", card }: Change): Promise<undefined> {
    if (emoji !== undefined) return;
    const { core } = this;
    const [message] = await core.messages(conversation, seq, seq, 1);
    const body = text === undefined ? fromHex(data) : utf8(text);
    const setsText = text || (text === "" && card === undefined);
    if (setsText && message?.media?.length && describesFiles(message.data) && !describesFiles(body)) {
      throw new ParleyError("bad_request", `message ${seq} has files; use editCaption`);
    }
    if (!core.offline) return;
    if (pollOf(message?.card)) throw new ParleyError("not_allowed", "a poll cannot be edited");
    const { user, bodyMax } = core.meta;
    if (message && message.from !== user) throw new ParleyError("not_allowed", `message ${seq} is another user's`);
    if (bodyMax > 0 && body.length > bodyMax) throw new ParleyError("too_large", `message too large (${body.length} bytes)`);
  }

  /** Stores changes, and lets their calls return. */
  defer(changes = this.#queue): void {
    for (const queued of changes) {
      const { caller } = queued;
      if (!caller) continue;
      delete queued.caller;
      this.#store(queued.r);
      caller.resolve(this.core.committed());
    }
  }

  #save(): void {
    this.core.meta.changes = this.#queue.filter(({ caller, overdue }) => !caller || overdue).map(({ r }) => r);
    this.core.putMeta();
  }

  /** Stores the deferred changes, and has the app read a message again. */
  #store({ conversation, seq }: Change): void {
    this.#save();
    this.core.note({ type: "amended", id: conversation, items: [], again: { from: seq, to: seq } });
  }

  /** Sends the first change of each message, if it is due. */
  pump(): void {
    const { core } = this;
    const seen = new Set<string>();
    for (const queued of this.#queue) {
      const { r, caller, running, retryAt = 0 } = queued;
      if (seen.has(keyOf(r))) continue;
      seen.add(keyOf(r));
      if (running || (!caller && !(core.session?.open && core.session.synced))) continue;
      if (now() < retryAt) core.attend(retryAt);
      else void this.#run(queued);
    }
  }

  async #run(queued: Queued): Promise<void> {
    const { core } = this;
    const { r } = queued;
    queued.running = true;
    const error = await this.#attempt(queued).catch((e: ParleyError) => e);
    queued.running = false;
    const { caller } = queued;
    if (!caller && core.stopped) return;
    if (error && (caller ? error.code === "network" : temporary.includes(error.code))) {
      queued.retryAt = now() + Math.max(backoff(1), error.retryAfter);
      this.defer(this.#queue.filter((other) => keyOf(other.r) === keyOf(r)));
    } else {
      this.#end(queued, error);
    }
    this.pump();
  }

  async #attempt({ r, caller }: Queued): Promise<undefined> {
    if (r.origin !== this.#origin) throw new ParleyError("restored", "the server or this device was restored");
    await this.#send(r, !caller);
    return undefined;
  }

  #end(queued: Queued, error: ParleyError | undefined): void {
    const { r, caller } = queued;
    this.#queue = this.#queue.filter((other) => other !== queued);
    if (queued.overdue) this.#save();
    if (caller) return error ? caller.reject(error) : caller.resolve();
    this.#store(r);
    if (!error) return;
    const what = r.emoji === undefined ? "edit of" : "reaction to";
    const message = `the ${what} message ${r.seq} in ${r.conversation} was not sent: ${error.message}`;
    this.core.note({ type: "trouble", error: { code: error.code, message } });
  }

  /** `shown` says that the app already sees the change. The result is then read at once, or it would vanish until its push arrives. */
  async #send({ conversation: id, seq, emoji, text, data, card }: Change, shown: boolean): Promise<void> {
    const { core } = this;
    const conversation = fromHex(id);
    if (emoji !== undefined) await this.ask({ react: { conversation, seq, emoji } }, true);
    else await this.ask({ edit: { conversation, seq, text, data: data === undefined ? undefined : fromHex(data), card } }, true);
    const v = core.conversations.get(id);
    // A channel pushes reactions to nobody.
    if (!v || !(shown || (emoji !== undefined && v.r.kind === wire.CONVERSATION_CHANNEL))) return;
    await this.readAmendments(id, seq);
  }

  /** Returns items as they will be after the deferred changes. */
  overlay(items: readonly Item[]): readonly Item[] {
    const { user } = this.core.meta;
    const changes = this.#queue.filter(({ caller }) => !caller).map(({ r }) => r);
    if (changes.length === 0) return items;
    return items.map((item) => {
      if (item.type !== "message" || item.deleted) return item;
      const own = changes.filter((r) => r.seq === item.seq && r.conversation === item.conversation);
      return own.reduce((message, r) => changed(message, r, user), item);
    });
  }
}

function changed(message: Message, { emoji, text, data, card }: Change, user: string): Message {
  if (emoji !== undefined) return { ...message, pending: true, reactions: withReaction(message.reactions, emoji, user) };
  if (!message.own) return message;
  const next = { ...message, pending: true };
  if (text && message.kind === "text") next.text = text;
  if (data && message.kind !== "text") {
    delete next.caption;
    next.data = fromHex(data);
    Object.assign(next, readAttachments(next.data, next.media));
  }
  if (card === undefined && !next.link) return next;
  delete next.card;
  delete next.link; // its URL may be gone from the text
  return { ...next, ...cardView({ card: card ?? JSON.stringify(message.card), text: next.text }) };
}

function withReaction(reactions: readonly Reaction[], emoji: string, user: string): Reaction[] {
  const isNew = emoji && !reactions.some((r) => r.emoji === emoji);
  const all = isNew ? [...reactions, { emoji, count: 0, mine: false, users: [] }] : reactions;
  return all
    .map((r) => {
      const mine = r.emoji === emoji;
      if (mine === r.mine) return r;
      return { ...r, mine, count: r.count + (mine ? 1 : -1), users: mine ? [...r.users, user] : r.users.filter((u) => u !== user) };
    })
    .filter((r) => r.count > 0);
}
