// The stored plaintext of messages, and how it replaces the ciphertext in what the server sends.
import type { Translated } from "../core/conversation.js";
import { within } from "../ranges.js";
import type { Span } from "../store.js";
import { toHex, utf8 } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { authorOf, type Authored } from "./authors.js";
import { schedule } from "./expiry.js";
import { DAY } from "./keys.js";
import { changesFixedCard, lacksPollEntry, shownCard, translateVotes, type PollEntry } from "./poll-count.js";
import { mark } from "./progress.js";
import type { Room } from "./room.js";
import type { Timer } from "./timer-clock.js";
import { dropUnseen } from "./unseen.js";
import { endOf, padded } from "./vault.js";

/** What an edit replaces. Records from before 0.4.0 lack `card`, in their `content` too. */
interface Body {
  readonly text: string;
  readonly data: Uint8Array;
  readonly card?: string;
}

/** What this device knows of one message. */
export interface Plaintext extends Authored, Timer {
  /** The message's timestamp, which distinguishes it from one that a restore replaced. */
  readonly at: number;
  /** Of its original ciphertext; empty if it was sent before encryption. */
  readonly digest: string;
  /** Absent if it cannot be read. */
  readonly content?: wire.Content | undefined;
  readonly invalid?: boolean;
  /** Of an own message: whom it was for, as the module's ledger names them; and whether another device sent it. */
  readonly audience?: string | undefined;
  readonly copied?: boolean;
  /** Of an imported copy: the users whose key the exporting device pinned after the message was sent. Never stored empty. */
  readonly lateUsers?: readonly string[];
  /**
   * Of one that cannot be read: whether it is requested from its author, and how many sequences before it need nothing.
   * `waiting` is absent if it was never requested. A readable message is requested for an edit that it lacks.
   */
  readonly waiting?: boolean;
  /** The digest of that edit, or of a poll's closing. */
  readonly wantedEdit?: string;
  idle?: number;
  edits: (Body & { readonly digest: string })[];
  /** The newest of each user. An own one has its time, and whom it was for. */
  reactions: (Authored & {
    readonly digest: string;
    readonly emoji: string;
    readonly at?: number;
    readonly audience?: string | undefined;
  })[];
  /** Of a poll: its votes and its closing. */
  annotations?: PollEntry[] | undefined;
}

export const NONE = new Uint8Array();
const LOCK = "🔒";
export const emojiMax = 64;
/** How many bodies of an edited message are kept besides the first. */
export const editsMax = 100;
/** An older message is neither requested nor resent. */
const resendMax = 90 * DAY;
/** How far from its place the target of a reply is looked for. */
const movedMax = 256;

const keyOf = (room: Room, seq: number): string => `${room.prefix}message/${padded(seq)}`;
const replyKeyOf = (room: Room, root: number, seq: number): string => `${room.prefix}reply/${padded(root)}/${padded(seq)}`;
const fileKeyOf = (room: Room, file: wire.FileKey, seq: number): string => `${room.prefix}file/${toHex(file.media)}/${padded(seq)}`;

export const recordOf = (room: Room, seq: number): Promise<Plaintext | undefined> => room.vault.get(keyOf(room, seq));

export async function recordsOf(room: Room, from: number, to: number): Promise<Map<number, Plaintext>> {
  const records = new Map<number, Plaintext>();
  if (to >= from) for await (const [seq, p] of recordsIn(room, [[from, to]])) records.set(seq, p);
  return records;
}

/** Yields the records in some spans, in order. */
export async function* recordsIn(room: Room, spans: readonly Span[]): AsyncGenerator<[number, Plaintext]> {
  for (const [from, to] of spans) {
    for await (const [key, p] of room.vault.entries<Plaintext>(keyOf(room, from), endOf(keyOf(room, to)))) {
      yield [Number(key.slice(-16)), p];
    }
  }
}

/** Returns the records of some sequences, in their order. */
export async function recordsAt(room: Room, seqs: readonly number[]): Promise<(Plaintext | undefined)[]> {
  const [from, to] = [Math.min(...seqs), Math.max(...seqs)];
  if (seqs.length < 2 || to - from > 4 * seqs.length) return Promise.all(seqs.map((seq) => recordOf(room, seq)));
  const records = await recordsOf(room, from, to);
  return seqs.map((seq) => records.get(seq));
}

/** Returns the sequences of a thread's decrypted replies within a range, and whether each is thread-only. */
export async function repliesIn(room: Room, root: number, from: number, to: number): Promise<Map<number, boolean>> {
  const replies = new Map<number, boolean>();
  if (to < from) return replies;
  const entries = room.vault.entries<{ threadOnly: boolean }>(replyKeyOf(room, root, from), endOf(replyKeyOf(room, root, to)));
  for await (const [key, { threadOnly }] of entries) replies.set(Number(key.slice(-16)), threadOnly);
  return replies;
}

/** Whether a message with a timestamp can still be resent. */
export const isYoung = (at: number, serverNow: number): boolean => serverNow - at / 1000 < resendMax;

/** Whether content is a message within the limits that the server enforces on plaintext. */
export function isMessage(c: wire.Content): boolean {
  return (
    c.type === wire.CONTENT_MESSAGE &&
    c.kind > wire.KIND_UNSPECIFIED &&
    c.kind !== wire.KIND_SYSTEM &&
    c.mentions.length <= 50 &&
    c.replyTo >= 0 &&
    c.files.length <= 10 &&
    c.files.every((f) => f.media.length > 0 && f.media.length <= 64) &&
    (c.metadata === "" || (c.metadata.trimStart().startsWith("{") && utf8(c.metadata).length <= 2048))
  );
}

/** Whether a message's timer has certainly ended. */
export const hasExpired = (room: Room, p: Plaintext | undefined): boolean => !!p && room.vault.clock.endOf(p) <= room.vault.clock.certain;

/** Returns the sequence of the message that a reply names by its digest, or 0 if the server has put another in its place. */
export async function replyTarget(room: Room, seq: number, { replyTo, replyDigest }: wire.Content): Promise<number> {
  if (!replyDigest?.length) return replyTo; // records of 0.2.0 lack the field
  const digest = toHex(replyDigest);
  const target = await recordOf(room, replyTo);
  // Without a record, nothing is shown in that place.
  let place = (target ? target.digest === digest : replyTo < seq && isSecret(room, replyTo)) ? replyTo : 0;
  if (place && target?.content) return place;
  // Of a ciphertext that the server repeats, only one copy is readable.
  for (const [at, p] of await recordsOf(room, Math.max(replyTo - movedMax, 1), replyTo + movedMax)) {
    if (p.digest !== digest) continue;
    if (p.content) return at;
    place ||= at;
  }
  return place;
}

export function keep(room: Room, seq: number, p: Plaintext): void {
  // An edit can arrive before its message, so it is checked here.
  p.edits = p.edits.filter((edit) => !changesFixedCard(p.content?.card, edit.card));
  room.vault.put(keyOf(room, seq), p);
  if (p.expires) schedule(room, seq, p);
  else if (p.content || p.digest === "") mark(room, "unsaved", [[seq, seq]]);
  for (const file of p.content?.files ?? []) room.vault.put(fileKeyOf(room, file, seq), file);
  if (p.content?.thread) room.vault.put(replyKeyOf(room, p.content.thread, seq), { threadOnly: p.content.threadOnly });
  if (room.r.first && room.r.first <= seq) return;
  room.r.first = seq;
  room.save();
}

/** Deletes the plaintext and the file keys of a range of messages. */
export async function forget(room: Room, from: number, to: number): Promise<void> {
  const { vault } = room;
  room.dropUnsent((u) => u.seq > 0 && u.seq >= from && u.seq <= to);
  if (to < from || to < room.r.first) return;
  dropUnseen(room, [[from, to]]);
  if (within(room.r.want, from, to).length > 0) {
    room.r.recount = true;
    room.save();
  }
  const drop = (seq: number, p: Plaintext | undefined) => {
    if (p) vault.delete(keyOf(room, seq));
    if (p?.content?.thread) vault.delete(replyKeyOf(room, p.content.thread, seq));
    // The hash stays. Without it, the file would count as unencrypted, and the server could supply any content.
    for (const file of p?.content?.files ?? []) vault.put(fileKeyOf(room, file, seq), { ...file, key: NONE, type: "" });
  };
  if (from === to) return drop(from, await recordOf(room, from));
  for await (const [seq, p] of recordsIn(room, [[from, to]])) drop(seq, p);
}

/** Whether a message was sent after encryption was turned on. */
export const isSecret = (room: Room, seq: number): boolean => seq >= room.r.since;

/** Returns the body that a ciphertext stands for, if it is the message's own or one of its edits. */
export function bodyOf(room: Room, p: Plaintext | undefined, ciphertext: Uint8Array): Body | undefined {
  if (!p?.content) return undefined;
  const digest = room.vault.mls.digest(ciphertext);
  return digest === p.digest ? p.content : p.edits.find((e) => e.digest === digest);
}

const reactionOf = (p: Plaintext | undefined, emoji: string) => p?.reactions.find((r) => LOCK + r.digest === emoji);

/** Whether a message or an amendment has an edit, a reaction or an annotation that is not in its record. */
export function lacksEntry(
  room: Room,
  p: Plaintext | undefined,
  edit: Uint8Array | undefined,
  { reactions, annotations }: wire.Message | wire.Amendment,
): boolean {
  if (lacksPollEntry(p, annotations)) return true;
  return (!!edit && !bodyOf(room, p, edit)) || reactions.some((r) => r.emoji.startsWith(LOCK) && !reactionOf(p, r.emoji));
}

/** Groups reactions by their emoji. Each counts once, for the user who encrypted it. */
function translateReactions(
  room: Room,
  me: string,
  seq: number,
  p: Plaintext | undefined,
  list: readonly wire.Reaction[],
): wire.Reaction[] {
  const merged = new Map<string, wire.Reaction>();
  const counted = new Set<string>();
  for (let r of list) {
    const known = reactionOf(p, r.emoji);
    if (known) {
      const user = authorOf(room, me, known, r.users[0] ?? "");
      if (user === undefined || counted.has(known.sender)) continue;
      counted.add(known.sender);
      r = { emoji: known.emoji, count: 1, mine: user === me, users: [user] };
    } else if (isSecret(room, seq) || /^🔒[0-9a-f]{32}$/u.test(r.emoji)) {
      continue;
    }
    const same = merged.get(r.emoji);
    merged.set(
      r.emoji,
      same
        ? { emoji: r.emoji, count: same.count + r.count, mine: same.mine || r.mine, users: [...same.users, ...r.users].slice(0, 20) }
        : r,
    );
  }
  return [...merged.values()];
}

/** Replaces a message's ciphertext in place. A preview has none, and gets the newest body. */
export function translateMessage(room: Room, me: string, w: Translated, record: Plaintext | undefined, preview = false): void {
  const p = record?.at === w.at ? record : undefined;
  w.reactions = translateReactions(room, me, w.seq, p, w.reactions);
  if (!isSecret(room, w.seq)) return;
  w.annotations = translateVotes(room, me, p, w.annotations);
  const ciphertext = w.data;
  Object.assign(w, { text: "", data: NONE, media: [], metadata: "", forwarded: false, replyTo: 0, imported: 0 });
  Object.assign(w, { card: "", notice: false, silent: false, markdown: false, failed: false });
  if (w.kind === wire.KIND_SYSTEM) Object.assign(w, { thread: 0, threadOnly: false });
  if (w.deleted || w.kind === wire.KIND_SYSTEM) return;
  const c = p?.content;
  const from = c && w.kind === wire.KIND_CIPHERTEXT ? authorOf(room, me, p, w.from) : undefined;
  const body =
    c && from !== undefined && ((preview ? undefined : bodyOf(room, p, ciphertext)) ?? (w.editedAt ? (p.edits.at(-1) ?? c) : preview && c));
  if (!c || !body) {
    w.unreadable = c || p?.invalid || w.kind !== wire.KIND_CIPHERTEXT ? "invalid" : "history";
    Object.assign(w, { kind: wire.KIND_CIPHERTEXT, editedAt: 0, event: undefined });
    return;
  }
  const erased = (user: string) =>
    w.mentions.includes("") && !w.mentions.includes(user) && user !== me && !room.people.members.includes(user);
  Object.assign(w, {
    from,
    kind: c.kind,
    text: body.text,
    data: body.data,
    metadata: c.metadata,
    card: shownCard(body.card),
    mentionsEveryone: !!c.mentionsEveryone,
    markdown: !!c.markdown && c.kind === wire.KIND_TEXT,
    replyTo: c.replyTo,
    forwarded: c.forwarded,
    event: undefined,
    editedAt: body === c ? 0 : w.editedAt || w.at,
    mentions: c.mentions.map((user) => (erased(user) ? "" : user)),
    media: c.files.map((file) => file.media),
  });
}

/** Replaces an amendment's ciphertext in place. An edit or a reaction that cannot be read is left out. */
export function translateAmendment(room: Room, me: string, a: wire.Amendment, p: Plaintext | undefined): void {
  a.reactions = translateReactions(room, me, a.seq, p, a.reactions);
  a.emoji = reactionOf(p, a.emoji)?.emoji ?? a.emoji;
  if (!isSecret(room, a.seq)) return;
  a.annotations = translateVotes(room, me, p, a.annotations);
  a.own = wire.ANNOTATION_VOTE;
  const edits = p?.content ? p.edits : [];
  const body = a.body && (bodyOf(room, p, a.body.data) ?? edits.at(-1));
  if (edits.length === 0) a.editedAt = 0;
  else if (body && body !== p!.content) a.editedAt ||= p!.at;
  a.body = body && { text: body.text, data: body.data, at: 0, card: shownCard(body.card), failed: false };
  // The core takes the user's own reaction from these two fields of a push.
  a.by = me;
  a.emoji = a.reactions.find((r) => r.mine)?.emoji ?? "";
}
