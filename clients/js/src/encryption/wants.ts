// The requesting side of resends: finds the messages that this device cannot read. Each function runs within `Room.run`.
import { missing } from "../ranges.js";
import type { Span } from "../store.js";
import * as wire from "../wire/schema.js";
import { newKeys } from "./codes.js";
import type { Context } from "./context.js";
import { isYoung, keep, recordsIn, recordsOf, type Plaintext } from "./plaintext.js";
import { BATCHED, gain, isAsking, mark, owe, URGENT } from "./progress.js";
import { recountResponses } from "./responses.js";
import type { Room } from "./room.js";
import { Refused } from "./server.js";
import { append, covering, same, union } from "./spans.js";
import { addUnread, addUnseen, dropUnseen } from "./unseen.js";

/** How many missed messages are looked at, the newest first. */
const surveyMax = 10_000;
const pageMax = 200;

/** Survey goes backwards through the messages that the reader skipped or could not decrypt. */
class Survey {
  /** The requested messages of other users. */
  readonly ofOthers: Span[] = [];

  #budget = surveyMax;
  /** Whether the user was no member at this point, so that no author would resend. */
  #outside = false;
  /** The unreadable message that directly follows, and its record if it is requested. */
  #above: { readonly seq: number; readonly p?: Plaintext } | undefined;

  constructor(
    readonly c: Context,
    readonly room: Room,
  ) {}

  async hole([from, to]: Span): Promise<void> {
    const { c, room } = this;
    this.#above = undefined;
    this.#outside = false; // the event that ended an earlier membership may be in between
    while (to >= from && this.#budget > 0) {
      const low = Math.max(from, to - pageMax + 1);
      const records = await recordsOf(room, low, to);
      if ([...records.values()].filter((p) => p.content).length > to - low) {
        this.#readable(low, to);
        to = low - 1;
        continue;
      }
      const page = await c.server.ask(
        {
          history: { conversation: room.conversation, from: low, to, backward: true, limit: pageMax },
        },
        "page",
      );
      if (page.from > to || page.items.length === 0) throw Refused.as("unavailable", `history has no message ${to}`);
      for (const { message: w, withheld } of page.items.reverse()) {
        this.#outside &&= !withheld;
        if (withheld) this.#idle(Math.max(withheld.from, low), Math.min(withheld.to, to));
        else if (w && w.seq >= low && w.seq <= to) await this.#message(w, records.get(w.seq));
      }
      to = Math.max(page.from, low) - 1;
    }
  }

  #readable(from: number, to: number): void {
    gain(this.room, from, to);
    owe(this.room, BATCHED);
    this.#above = undefined;
  }

  /** Sequences that need nothing join `have` together with the next message, so that it stays short. */
  #idle(from: number, to: number): void {
    const { seq = 0, p } = this.#above ?? {};
    dropUnseen(this.room, [[from, to]]);
    if (!this.#above) gain(this.room, from, to);
    else if (p && to >= from && to === seq - (p.idle ?? 0) - 1) keep(this.room, seq, Object.assign(p, { idle: seq - from }));
  }

  async #message(w: wire.Message, known: Plaintext | undefined): Promise<void> {
    const { c, room } = this;
    const { type, users = [] } = w.event ?? {};
    if ((type === wire.EVENT_ADDED && users.includes(c.me)) || (type === wire.EVENT_JOINED && w.from === c.me)) this.#outside = true;
    if ((type === wire.EVENT_REMOVED && users.includes(c.me)) || (type === wire.EVENT_LEFT && w.from === c.me)) this.#outside = false;
    this.#budget = isYoung(w.at, c.server.now) ? this.#budget - 1 : 0;
    if (known?.content) return this.#readable(w.seq, w.seq);
    const own = w.from === c.me;
    const resendable = !this.#outside && this.#budget > 0 && w.kind === wire.KIND_CIPHERTEXT && w.from !== "";
    if (w.deleted || w.kind === wire.KIND_SYSTEM || (own && !resendable)) return this.#idle(w.seq, w.seq);
    this.#above = { seq: w.seq };
    if (!resendable) return;
    const ciphertext = known ? undefined : await c.reader(room).original(w);
    const p =
      known ??
      (ciphertext && {
        at: w.at,
        sender: room.vault.hash(w.from),
        digest: room.vault.mls.digest(ciphertext),
        edits: [],
        reactions: [],
      });
    if (!p) return;
    this.#above = { seq: w.seq, p: { ...p, waiting: true } };
    keep(room, w.seq, this.#above.p!);
    if (own) return;
    this.ofOthers.push([w.seq, w.seq]);
    const threads = c.core.conversations.get(room.id)?.r.threads;
    if (w.threadOnly && threads?.some(({ root, first }) => root === w.thread && first <= w.seq)) addUnseen(room, [[w.seq, w.seq]]);
  }
}

/** Requests the messages up to the cursor that this device could not read. */
export async function survey(c: Context, room: Room): Promise<void> {
  const { r } = room;
  const [from, to] = [r.surveyed + 1, r.seq];
  const holes = missing(r.have, Math.max(from, r.since), to);
  const s = new Survey(c, room);
  try {
    for (const hole of holes.toReversed()) await s.hole(hole);
  } catch (e) {
    r.surveyed = from - 1;
    throw e;
  }
  if (from < r.since) gain(room, 1, Math.min(r.since - 1, to));
  addUnread(c.core, room, s.ofOthers);
  mark(room, "refresh", holes);
  if (holes.length > 0) await recount(c, room, holes);
  r.surveyed = to;
  room.save();
}

/** Makes `want` cover exactly the messages that are still awaited, looking also in some further spans. */
export async function recount(c: Context, room: Room, further: readonly Span[] = []): Promise<void> {
  const { r } = room;
  const [waiting, old]: [Span[], Span[]] = [[], []];
  const outdated: Span[] = [];
  let ownOnly = true;
  for await (const [seq, p] of recordsIn(room, union(r.want, further))) {
    if (!p.waiting) continue;
    const young = isYoung(p.at, c.server.now);
    append(young ? waiting : old, seq);
    if (young && p.content) append(outdated, seq);
    ownOnly &&= !young || p.sender === room.vault.hash(c.me);
    if (!young) keep(room, seq, { ...p, waiting: false });
  }
  mark(room, "refresh", old);
  const want = covering(waiting);
  if (!same(want, r.want)) owe(room, URGENT);
  r.want = want;
  r.outdated = covering(outdated);
  r.wantsOwnOnly = ownOnly;
  r.recount = false;
  if (r.wantResponses.length > 0) await recountResponses(c, room);
  if (!isAsking(r)) r.requestKeys = undefined;
  room.save();
}

/** Asks with a new recipient, because a decline of the earlier request may be in flight. */
export async function renewRequestKeys({ r }: Room): Promise<void> {
  const { identity, recipient } = await newKeys();
  const earlier = r.requestKeys && { identity: r.requestKeys.identity, recipient: r.requestKeys.recipient };
  r.requestKeys = { identity, recipient, earlier };
}

/** Requests again what was declined or given up, because this device's standing has changed. */
export async function askAgain(c: Context, room: Room): Promise<void> {
  const { r } = room;
  const { standing } = c.lists;
  const requested: Span[] = [];
  const ofOthers: Span[] = [];
  for await (const [seq, p] of recordsIn(room, missing(r.have, r.since, r.surveyed))) {
    if (p.content || p.waiting === undefined || !isYoung(p.at, c.server.now)) continue;
    if (!p.waiting) keep(room, seq, { ...p, waiting: true });
    append(requested, seq);
    if (p.sender !== room.vault.hash(c.me)) append(ofOthers, seq);
  }
  if (requested.length > 0) {
    await renewRequestKeys(room);
    addUnread(c.core, room, ofOthers); // 0.3.0 did not record that
    mark(room, "refresh", ofOthers);
    owe(room, URGENT);
    await recount(c, room, requested);
  }
  if (r.imported === false) r.imported = true; // an edit may have been declined
  r.checkResponses ||= requested.length > 0;
  r.askedAs = standing;
  room.save();
}
