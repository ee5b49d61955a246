// The requesting side of resends: finds the messages that this device cannot read, and takes their authors' answers.
// Each function runs within `Room.run`.
import { missing, within } from "../ranges.js";
import type { Span } from "../store.js";
import { toHex } from "../wire/bytes.js";
import { join } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { decryptRecords } from "./archive.js";
import { authored } from "./authors.js";
import { loadAge } from "./codes.js";
import type { Context } from "./context.js";
import { partsMax, type Answer } from "./notes.js";
import { isYoung, keep, recordOf, recordsIn, recordsOf, type Plaintext } from "./plaintext.js";
import { BATCHED, gain, mark, owe, URGENT } from "./progress.js";
import { fill, isWellFormed } from "./records.js";
import type { Room } from "./room.js";
import { Refused } from "./server.js";
import { append, covering, fromWire, intersect, same, union } from "./spans.js";

/** How many missed messages are looked at, the newest first. */
const surveyMax = 10_000;
const pageMax = 200;

/** Survey goes backwards through the messages that the reader skipped or could not decrypt. */
class Survey {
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
    if (w.deleted || w.kind === wire.KIND_SYSTEM || w.from === c.me) return this.#idle(w.seq, w.seq);
    this.#above = { seq: w.seq };
    if (this.#outside || this.#budget <= 0 || w.kind !== wire.KIND_CIPHERTEXT || w.from === "") return;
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
  mark(room, "refresh", holes);
  if (holes.length > 0) await recount(c, room, holes);
  r.surveyed = to;
  room.save();
}

/** Makes `want` cover exactly the messages that are still awaited, looking also in some further spans. */
export async function recount(c: Context, room: Room, further: readonly Span[] = []): Promise<void> {
  const { r } = room;
  const [waiting, old]: [Span[], Span[]] = [[], []];
  for await (const [seq, p] of recordsIn(room, union(r.want, further))) {
    if (!p.waiting) continue;
    const young = isYoung(p.at, c.server.now);
    append(young ? waiting : old, seq);
    if (!young) keep(room, seq, { ...p, waiting: false });
  }
  mark(room, "refresh", old);
  const want = covering(waiting);
  if (!same(want, r.want)) owe(room, URGENT);
  r.want = want;
  r.recount = false;
  if (want.length === 0) r.requestKeys = undefined;
  room.save();
}

/** Opens the stored answers. Parts of a resend stay stored until it is whole. */
export async function openAnswers(c: Context, room: Room): Promise<void> {
  const { r, vault } = room;
  const partial = new Map<string, { key: string; data: Uint8Array }[]>();
  await loadAge();
  for await (const [key, answer] of vault.entries<Answer>(room.prefix + "answer/")) {
    const { recipient, declined, data, part, parts } = answer.resend;
    const earlier = partial.get(answer.device) ?? [];
    const current = recipient === r.requestKeys?.recipient;
    if (current) await decline(room, answer.sender, intersect(fromWire(declined, r.seq), r.want));
    const fits = current && part < parts && parts <= partsMax && (part === 0 || part === earlier.length);
    const pieces = fits ? [...(part > 0 ? earlier : []), { key, data }] : [];
    const whole = fits && pieces.length === parts;
    if (whole)
      await accept(
        c,
        room,
        answer.sender,
        join(
          "proto",
          pieces.map((piece) => piece.data),
        ) as Uint8Array,
      );
    const kept = whole ? [] : pieces;
    for (const piece of [...earlier, { key }]) if (!kept.some((x) => x.key === piece.key)) vault.delete(piece.key);
    partial.set(answer.device, kept);
  }
  r.answers = false;
  room.save();
}

function giveUp(room: Room, seq: number, p: Plaintext): void {
  keep(room, seq, { ...p, waiting: false });
  room.r.recount = true;
}

async function decline(room: Room, author: string, spans: readonly Span[]): Promise<void> {
  mark(room, "refresh", spans);
  for await (const [seq, p] of recordsIn(room, spans)) if (p.waiting && p.sender === author) giveUp(room, seq, p);
}

/** Takes the messages of a resend that were requested, are the sender's, and have the digest of the server's ciphertext. */
async function accept(c: Context, room: Room, sender: string, file: Uint8Array): Promise<void> {
  const { r } = room;
  const records = await decryptRecords(r.requestKeys!.identity, file)
    .then((all) => [...all])
    .catch(() => []);
  for (const { message: m } of records) {
    const p = m && within(r.want, m.seq, m.seq).length > 0 ? await recordOf(room, m.seq) : undefined;
    if (!m || !p?.waiting || p.sender !== sender) continue;
    mark(room, "refresh", [[m.seq, m.seq]]);
    if (!m.content || !isWellFormed(m) || toHex(m.sender) !== sender || toHex(m.digest) !== p.digest) {
      giveUp(room, m.seq, p);
      continue;
    }
    const amendments = m.amendments.filter((a) => a.content!.type === wire.CONTENT_EDIT);
    fill(room, p, { ...m, amendments, audience: new Uint8Array() }, authored(room, c.me, sender));
    owe(room, URGENT);
  }
}
