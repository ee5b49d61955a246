// Notes are messages between devices: what each has decrypted, what it lacks, and the authors' answers.
// Each function runs within `Room.run`.
import { isDirect } from "../ids.js";
import { within } from "../ranges.js";
import type { Span } from "../store.js";
import { toHex } from "../wire/bytes.js";
import { unmarshal } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { belongs } from "./authors.js";
import type { Lists } from "./lists.js";
import { dispute } from "./marked.js";
import { isBadInput } from "./mls-errors.js";
import type { Decrypted } from "./mls-types.js";
import { mark } from "./progress.js";
import { reopened, type Live, type Request, type Room } from "./room.js";
import { covering, fromWire, intersect, subtract, toWire, union } from "./spans.js";
import { heldElsewhere } from "./unseen.js";
import { padded } from "./vault.js";

/** An answer to a request has at most this many parts, of this many bytes. */
export const partsMax = 8;
export const partMax = 24 * 1024;

/** A note that answers this device's request. */
export interface Answer {
  readonly sender: string;
  readonly device: string;
  /** The device's signature key. Answers that 0.3.0 stored lack it. */
  readonly key?: string;
  readonly resend: wire.Resend;
}

/** Reads a note of the group log. One that is invalid, repeated or this device's own is skipped. */
export function readNote(room: Room, live: Live, lists: Lists, me: string, entry: wire.Entry): void {
  const { vault, id, r } = room;
  try {
    const from = vault.untrusted(vault.mls.digest(entry.data), () => vault.mls.decrypt(id, entry.data));
    const note = noteIn(from.plaintext);
    if (!note || (isDirect(id) && r.peer && !belongs(room, me, from.userHash))) return;
    if (!note.resend) {
      lists.takeHandovers(room, from.userHash, note.handovers);
      if (vault.mls.standing(id, from.userHash) !== "listed") live.doubted.add(from.userHash);
      return readStatus(room, from, from.userHash === vault.hash(me), note, entry);
    }
    keepAnswer(room, padded(entry.number), { sender: from.userHash, device: from.device, key: toHex(from.key), resend: note.resend });
  } catch (e) {
    if (!isBadInput(e)) throw e;
  }
}

/** Stores an answer to this device's request. They are opened in the order of their names. */
export function keepAnswer(room: Room, name: string, answer: Answer): void {
  if (!identityFor(room, answer.resend.recipient) || answer.resend.data.length > partMax) return;
  room.vault.put(`${room.prefix}answer/${name}`, answer);
  room.r.answers = true;
}

/** Returns the identity that opens the answers to a recipient, if that is this device's. */
export function identityFor({ r: { requestKeys } }: Room, recipient: string): string | undefined {
  return [requestKeys, requestKeys?.earlier].find((keys) => keys?.recipient === recipient)?.identity;
}

export function noteIn(plaintext: Uint8Array): wire.Note | undefined {
  try {
    const { type, note } = unmarshal("Content", plaintext);
    return type === wire.CONTENT_NOTE ? note : undefined;
  } catch {
    return undefined;
  }
}

function readStatus(room: Room, from: Decrypted, own: boolean, note: wire.Note, entry: wire.Entry): void {
  // Nobody has or wants a message that did not exist yet.
  const [have, want] = [fromWire(note.have, entry.after), fromWire(note.want, entry.after)];
  const unseen = fromWire(note.unseen, entry.after);
  if (own) {
    heldElsewhere(room, within(have, 1, note.read || Infinity));
    dispute(room, unseen.at(-1)?.[1] ?? 0);
  } else {
    const report = { have: toWire(have), want: toWire(want), unseen: toWire(unseen), delivered: entry.delivered, read: note.read };
    const changed = room.vault.mls.recordNote(room.id, from.userHash, from.key, report).map((s): Span => [s.from, s.to]);
    mark(room, "recheck", [...changed, ...intersect(room.r.lacking[from.userHash] ?? [], have)]);
  }
  // What the author was asked about may have reached another device of the user.
  for (const q of room.requests.values()) {
    if (q.userHash !== from.userHash || intersect(q.asked, have).length === 0) continue;
    room.putRequest({ ...q, rest: union(q.rest, q.asked) });
    room.news = true;
  }
  const valid = note.recipient.length <= 100;
  takeRequest(room, from, own, note.recipient, valid ? subtract(want, have) : [], valid ? fromWire(note.wantResponses, entry.after) : []);
}

/** Replaces a device's request. */
function takeRequest(room: Room, from: Decrypted, own: boolean, recipient: string, messages: Span[], responses: Span[]): void {
  const { userHash, device, key } = from;
  const want = union(messages, responses);
  const old = room.requests.get(toHex(key));
  if (want.length === 0 && !old?.want.length) return;
  let q: Request = {
    tries: [],
    approved: [],
    answeredAt: 0,
    ...old,
    userHash,
    device,
    key: toHex(key),
    recipient,
    want,
    rest: want,
    asked: intersect(old?.asked ?? [], messages),
    responses: covering(union(old?.responses ?? [], responses)),
    held: subtract(responses, messages),
  };
  const fresh = subtract(responses, old?.responses ?? []);
  if (fresh.length > 0) {
    q = { ...q, tries: q.tries.map((spans) => subtract(spans, fresh)), answeredAt: old?.responses?.length ? q.answeredAt : 0 };
  }
  // A device asks again with a new recipient. One of the own user drops the answers that it gets before it has the account key.
  if (recipient !== old?.recipient) q = own ? { ...q, tries: [], answeredAt: 0 } : reopened(q);
  room.putRequest(q);
  room.news ||= !!old && subtract(subtract(old.want, old.held ?? []), messages).length > 0;
}
