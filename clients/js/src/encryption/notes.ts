// Notes are messages between devices: what each has decrypted, what it lacks, and the authors' answers.
// Each function runs within `Room.run`.
import { isDirect } from "../ids.js";
import { toHex } from "../wire/bytes.js";
import { unmarshal } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { belongs } from "./authors.js";
import { isBadInput } from "./mls-errors.js";
import type { Decrypted } from "./mls.js";
import { mark } from "./progress.js";
import type { Live, Room } from "./room.js";
import { fromWire, intersect, subtract, toWire, union } from "./spans.js";
import { padded } from "./vault.js";

/** An answer to a request has at most this many parts, of this many bytes. */
export const partsMax = 8;
export const partMax = 24 * 1024;

/** A note that answers this device's request. */
export interface Answer {
  readonly sender: string;
  readonly device: string;
  readonly resend: wire.Resend;
}

/** Reads a note of the group log. One that is invalid, repeated or this device's own is skipped. */
export function readNote(room: Room, live: Live, me: string, entry: wire.Entry): void {
  const { vault, id, r } = room;
  try {
    const from = vault.untrusted(vault.mls.digest(entry.data), () => vault.mls.decrypt(id, entry.data));
    const note = noteIn(from.plaintext);
    if (!note || (isDirect(id) && r.peer && !belongs(room, me, from.userHash))) return;
    if (!note.resend && vault.mls.standing(id, from.userHash) !== "listed") live.doubted.add(from.userHash);
    if (from.userHash === vault.hash(me)) return;
    if (!note.resend) return readStatus(room, from, note, entry);
    if (note.resend.recipient !== r.requestKeys?.recipient || note.resend.data.length > partMax) return;
    vault.put(`${room.prefix}answer/${padded(entry.number)}`, {
      sender: from.userHash,
      device: from.device,
      resend: note.resend,
    } satisfies Answer);
    r.answers = true;
  } catch (e) {
    if (!isBadInput(e)) throw e;
  }
}

function noteIn(plaintext: Uint8Array): wire.Note | undefined {
  try {
    const { type, note } = unmarshal("Content", plaintext);
    return type === wire.CONTENT_NOTE ? note : undefined;
  } catch {
    return undefined;
  }
}

function readStatus(room: Room, { userHash, device, key }: Decrypted, note: wire.Note, entry: wire.Entry): void {
  const { r } = room;
  // Nobody has or wants a message that did not exist yet.
  const [have, wanted] = [fromWire(note.have, entry.after), fromWire(note.want, entry.after)];
  room.vault.mls.recordNote(room.id, userHash, key, toWire(have), toWire(wanted), entry.delivered);
  const want = note.recipient.length <= 100 ? subtract(wanted, have) : [];
  const old = room.requests.get(toHex(key));
  mark(room, "recheck", intersect(r.lacking[userHash] ?? [], have));
  // What the author was asked about may have reached another device of the user.
  for (const q of room.requests.values()) {
    if (q.userHash !== userHash || intersect(q.asked, have).length === 0) continue;
    room.putRequest({ ...q, rest: union(q.rest, q.asked) });
    room.news = true;
  }
  if (want.length === 0 && !old?.want.length) return;
  room.putRequest({
    tries: [],
    approved: [],
    answeredAt: 0,
    ...old,
    userHash,
    device,
    key: toHex(key),
    recipient: note.recipient,
    want,
    rest: want,
    asked: intersect(old?.asked ?? [], want),
  });
  room.news ||= !!old && subtract(old.want, want).length > 0;
}
