// A watermark covers everything before it, so an own message counts as received only once each member has confirmed it.
import type { Core } from "../core/core.js";
import type { Span } from "../store.js";
import { UNKNOWN_MEMBERS } from "./membership.js";
import { recordsIn, type Plaintext } from "./plaintext.js";
import type { Room } from "./room.js";
import { append, covering, same, subtract, union } from "./spans.js";

/** How many sequences one check covers. */
const checkMax = 5_000;
/** Without an audience, only those who report a message as unseen lack it. */
const NO_AUDIENCE = "0".repeat(32);

/** Returns the hashes of the present and former members who have not confirmed an own message. It runs within `Room.run`. */
export function lackingOf(room: Room, me: string, seq: number, p: Plaintext | undefined): string[] {
  const { vault, id } = room;
  if (!p || (!p.audience && p.sender !== vault.hash(me))) return [];
  const lacking = new Set(vault.mls.lacking(id, p.audience ?? NO_AUDIENCE, seq));
  // If the audience is incomplete, whoever reports the message as unseen may have been a member.
  if (lacking.delete(vault.hash(UNKNOWN_MEMBERS))) for (const hash of vault.mls.lacking(id, NO_AUDIENCE, seq)) lacking.add(hash);
  return [...lacking];
}

/** Returns the members who joined after an own message. It runs within `Room.run`. */
export function excludedFrom({ vault, id, people }: Room, p: Plaintext | undefined): string[] {
  const addressees = p?.audience && vault.mls.addressees(id, p.audience);
  if (!addressees || addressees.includes(vault.hash(UNKNOWN_MEMBERS))) return [];
  const included = new Set([p.sender, ...addressees]);
  return people.members.filter((user) => !included.has(vault.hash(user)));
}

/** Returns up to which sequence all watermarks have passed messages that this device has read. */
export const checkable = (core: Core, room: Room): number => Math.min(core.conversations.get(room.id)?.r.tickDelivered ?? 0, room.r.seq);

/** Checks the messages that the watermarks have passed, and those that were confirmed since. It runs within `Room.run`. */
export async function checkTicks(core: Core, room: Room): Promise<void> {
  const { r } = room;
  const from = Math.max(r.checked + 1, r.first);
  const to = Math.min(checkable(core, room), from + checkMax);
  const spans = union(r.recheck, [[from, to]]);
  const found = new Map<string, Span[]>(Object.keys(r.lacking).map((hash) => [hash, []]));
  const excused: Span[] = [];
  for await (const [seq, p] of recordsIn(room, spans)) {
    for (const hash of lackingOf(room, core.meta.user, seq, p)) {
      const member = room.nameOf(hash) !== undefined;
      if (member && !found.has(hash)) found.set(hash, []);
      append(member ? found.get(hash)! : excused, seq);
    }
  }
  r.excused = covering(union(subtract(r.excused, spans), excused));
  const lacking = [...found].map(([hash, seqs]) => [hash, covering(union(subtract(r.lacking[hash] ?? [], spans), seqs))] as const);
  if (lacking.some(([hash, seqs]) => !same(seqs, r.lacking[hash] ?? []))) {
    r.lacking = Object.fromEntries(lacking.filter(([, seqs]) => seqs.length > 0));
    room.news = true;
  }
  r.recheck = [];
  r.checked = Math.max(r.checked, to);
  room.save();
}

/** The union of each room's `lacking`, which is replaced whenever it changes. */
const unions = new WeakMap<object, Span[]>();

/**
 * Passes to the core which ticks it may show. Without notes, the watermarks are all that there is.
 * `current` means that the room has read all notes of which the core has heard.
 */
export function showTicks(core: Core, room: Room, notes: boolean, current: boolean): void {
  const { r } = room;
  const v = core.conversations.get(room.id);
  if (!notes) r.checked = r.seq;
  if (!v || (!notes && !v.r.confirmed)) return;
  if (!unions.has(r.lacking)) unions.set(r.lacking, covering(union([], Object.values(r.lacking).flat())));
  const [upTo, except] = [Math.max(r.checked, r.since), unions.get(r.lacking)!];
  const old = v.r.confirmed;
  // The note before a read mark may report a message as unseen that a lost device had confirmed.
  const read = current && r.recheck.length === 0 ? v.r.tickRead : (old?.read ?? v.r.tickRead);
  if (current && r.recheck.length === 0) r.passed = Math.min(read, r.seq); // stored with the next change
  if (notes && old?.upTo === upTo && old.except === except && old.read === read) return;
  v.r.confirmed = notes ? { upTo, except, read } : undefined;
  core.put(v);
}
