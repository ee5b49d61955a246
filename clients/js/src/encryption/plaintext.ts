// The stored plaintext of messages, and how it replaces the ciphertext in what the server sends.
import type { Translated } from "../core/layer.js";
import { toHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import type { Room } from "./room.js";
import { endOf } from "./vault.js";

/** What this device knows of one message. */
export interface Plaintext {
  /** The message's timestamp, which distinguishes it from one that a restore replaced. */
  readonly at: number;
  /** The hash of its author. */
  readonly sender: string;
  /** Of its original ciphertext; empty if it was sent before encryption. */
  readonly digest: string;
  /** Absent if it cannot be read. */
  readonly content?: wire.Content | undefined;
  readonly invalid?: boolean;
  edits: { readonly digest: string; readonly text: string; readonly data: Uint8Array }[];
  /** The newest of each user. */
  reactions: { readonly digest: string; readonly sender: string; readonly emoji: string }[];
}

export const NONE = new Uint8Array();
const LOCK = "🔒";

const padded = (seq: number): string => String(Math.min(seq, Number.MAX_SAFE_INTEGER)).padStart(16, "0");
const keyOf = (room: Room, seq: number): string => `${room.prefix}message/${padded(seq)}`;
const fileKeyOf = (room: Room, file: wire.FileKey, seq: number): string => `${room.prefix}file/${toHex(file.media)}/${padded(seq)}`;

export const recordOf = (room: Room, seq: number): Promise<Plaintext | undefined> => room.vault.get(keyOf(room, seq));

export async function recordsOf(room: Room, from: number, to: number): Promise<Map<number, Plaintext>> {
  const records = new Map<number, Plaintext>();
  if (to < from) return records;
  for await (const [key, p] of room.vault.entries<Plaintext>(keyOf(room, from), endOf(keyOf(room, to)))) records.set(Number(key.slice(-16)), p);
  return records;
}

export function keep(room: Room, seq: number, p: Plaintext): void {
  room.vault.put(keyOf(room, seq), p);
  for (const file of p.content?.files ?? []) room.vault.put(fileKeyOf(room, file, seq), file);
  if (room.r.first && room.r.first <= seq) return;
  room.r.first = seq;
  room.save();
}

/** Deletes the plaintext and the file keys of a range of messages. */
export async function forget(room: Room, from: number, to: number): Promise<void> {
  const { vault } = room;
  room.dropUnsent((u) => u.seq > 0 && u.seq >= from && u.seq <= to);
  if (to < from || to < room.r.first) return;
  const drop = (seq: number, p: Plaintext | undefined) => {
    if (p) vault.delete(keyOf(room, seq));
    // The hash stays. Without it, the file would count as unencrypted, and the server could supply any content.
    for (const file of p?.content?.files ?? []) vault.put(fileKeyOf(room, file, seq), { ...file, key: NONE, type: "" });
  };
  if (from === to) return drop(from, await recordOf(room, from));
  for await (const [key, p] of vault.entries<Plaintext>(keyOf(room, from), endOf(keyOf(room, to)))) drop(Number(key.slice(-16)), p);
}

/** Whether a message was sent after encryption was turned on. */
export const isSecret = (room: Room, seq: number): boolean => seq >= room.r.since;

/** Returns the body that a ciphertext stands for, if it is the message's own or one of its edits. */
export function bodyOf(room: Room, p: Plaintext | undefined, ciphertext: Uint8Array): { text: string; data: Uint8Array } | undefined {
  if (!p?.content) return undefined;
  const digest = room.vault.mls.digest(ciphertext);
  const body = digest === p.digest ? p.content : p.edits.find((e) => e.digest === digest);
  return body && { text: body.text, data: body.data };
}

const reactionOf = (p: Plaintext | undefined, emoji: string) => p?.reactions.find((r) => LOCK + r.digest === emoji);

/** Whether a message or an amendment has an edit or a reaction that is not in its record. */
export function lacksEntry(room: Room, p: Plaintext | undefined, edit: Uint8Array | undefined, reactions: readonly wire.Reaction[]): boolean {
  return !!edit && !bodyOf(room, p, edit) || reactions.some((r) => r.emoji.startsWith(LOCK) && !reactionOf(p, r.emoji));
}

/** Groups reactions by their emoji. Each counts once, for the user who encrypted it. */
function translateReactions(room: Room, me: string, seq: number, p: Plaintext | undefined, list: readonly wire.Reaction[]): wire.Reaction[] {
  const merged = new Map<string, wire.Reaction>();
  for (let r of list) {
    const known = reactionOf(p, r.emoji);
    if (known) {
      const user = r.users.find((u) => room.vault.hash(u) === known.sender) ?? r.users.find((u) => u === "");
      if (user === undefined) continue;
      r = { emoji: known.emoji, count: 1, mine: r.mine && user === me, users: [user] };
    } else if (isSecret(room, seq) || /^🔒[0-9a-f]{32}$/u.test(r.emoji)) {
      continue;
    }
    const same = merged.get(r.emoji);
    merged.set(r.emoji, same ? { emoji: r.emoji, count: same.count + r.count, mine: same.mine || r.mine, users: [...same.users, ...r.users].slice(0, 20) } : r);
  }
  return [...merged.values()];
}

/** Replaces a message's ciphertext in place. A preview has none, and gets the newest body. */
export function translateMessage(room: Room, me: string, w: Translated, record: Plaintext | undefined, preview = false): void {
  const p = record?.at === w.at ? record : undefined;
  w.reactions = translateReactions(room, me, w.seq, p, w.reactions);
  if (!isSecret(room, w.seq)) return;
  const ciphertext = w.data;
  Object.assign(w, { text: "", data: NONE, media: [], metadata: "", forwarded: false });
  if (w.deleted || w.kind === wire.KIND_SYSTEM) return;
  const c = p?.content;
  const authentic = w.kind === wire.KIND_CIPHERTEXT && (w.from === "" || room.vault.hash(w.from) === p?.sender);
  const body = c && authentic && ((preview ? undefined : bodyOf(room, p, ciphertext)) ?? (w.editedAt ? p.edits.at(-1) ?? c : preview && c));
  if (!c || !body) {
    w.unreadable = c || p?.invalid || w.kind !== wire.KIND_CIPHERTEXT ? "invalid" : "history";
    Object.assign(w, { kind: wire.KIND_CIPHERTEXT, editedAt: 0, event: undefined });
    return;
  }
  if (p.edits.length === 0) w.editedAt = 0;
  Object.assign(w, {
    kind: c.kind, text: body.text, data: body.data, metadata: c.metadata, replyTo: c.replyTo, forwarded: c.forwarded, event: undefined,
    mentions: c.mentions.map((user) => (w.mentions.includes("") && !w.mentions.includes(user) ? "" : user)), // as erased on the server
    media: c.files.map((file) => file.media),
  });
}

/** Replaces an amendment's ciphertext in place. An edit or a reaction that cannot be read is left out. */
export function translateAmendment(room: Room, me: string, a: wire.Amendment, p: Plaintext | undefined): void {
  a.reactions = translateReactions(room, me, a.seq, p, a.reactions);
  a.emoji = reactionOf(p, a.emoji)?.emoji ?? a.emoji;
  if (!isSecret(room, a.seq)) return;
  const body = a.body && (bodyOf(room, p, a.body.data) ?? p?.edits.at(-1));
  if (!p?.edits.length) a.editedAt = 0;
  // The core takes a push without a body for a reaction, and would drop the user's own.
  if (a.body && !body && a.by === me) a.by = "";
  a.body = body && { text: body.text, data: body.data, at: 0 };
}
