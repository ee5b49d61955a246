// Translates pushes and replies in place. Each function runs within `Room.run`.
import * as wire from "../wire/schema.js";
import type { Context } from "./context.js";
import { contradicts } from "./files.js";
import { bodyOf, forget, isSecret, lacksEntry, NONE, recordOf, recordsOf, translateAmendment, translateMessage, type Plaintext } from "./plaintext.js";
import { forgetAmended } from "./reader.js";
import type { Room } from "./room.js";
import { Refused } from "./server.js";

const needsKeys = (room: Room, w: wire.Message): boolean => w.kind === wire.KIND_CIPHERTEXT && !w.deleted && isSecret(room, w.seq);

/** Returns the records of messages, after catching up if they lack something. */
async function recordsFor(c: Context, room: Room, seqs: readonly number[], lacks: (i: number, p: Plaintext | undefined) => boolean): Promise<(Plaintext | undefined)[]> {
  const read = async () => {
    const [from, to] = [Math.min(...seqs), Math.max(...seqs)];
    if (seqs.length < 2 || to - from > 4 * seqs.length) return Promise.all(seqs.map((seq) => recordOf(room, seq)));
    const records = await recordsOf(room, from, to);
    return seqs.map((seq) => records.get(seq));
  };
  const records = await read();
  if (!records.some((p, i) => lacks(i, p))) return records;
  await c.catchUp(room);
  return read();
}

async function messages(c: Context, room: Room, all: readonly wire.Message[], preview = false): Promise<void> {
  for (const w of all) if (w.deleted) await forget(room, w.seq, w.seq);
  const records = await recordsFor(c, room, all.map((w) => w.seq), (i, p) => {
    const w = all[i]!;
    if (needsKeys(room, w) && p?.at !== w.at && (w.seq > room.r.seq || !c.isCurrent(room) || room.live(c.server).entries < 0)) return true;
    return lacksEntry(room, p, needsKeys(room, w) && w.editedAt ? w.data : undefined, w.reactions);
  });
  for (const [i, w] of all.entries()) {
    // Reporting it as unreadable would be final.
    if (needsKeys(room, w) && w.seq > room.r.seq) throw Refused.as("unavailable", `the group log ends before message ${w.seq}`);
    let p = records[i];
    if (p?.content?.files.length && await contradicts(room, p.content.files)) p = { ...p, content: undefined, invalid: true };
    translateMessage(room, c.me, w, p, preview);
  }
}

async function amendments(c: Context, room: Room, all: readonly wire.Amendment[]): Promise<void> {
  const records = await recordsFor(c, room, all.map((a) => a.seq), (i, p) => {
    const a = all[i]!;
    return lacksEntry(room, p, isSecret(room, a.seq) ? a.body?.data : undefined, a.reactions);
  });
  all.forEach((a, i) => translateAmendment(room, c.me, a, records[i]));
}

export async function push(c: Context, room: Room, { message, amendment, expired }: wire.ServerMessage): Promise<void> {
  if (message) {
    if (c.isCurrent(room)) c.reader(room).push(message);
    await messages(c, room, [message]);
  } else if (amendment) {
    if (amendment.deleted) await forget(room, amendment.seq, amendment.seq);
    await amendments(c, room, [amendment]);
  }
  for (const { from, to } of expired?.ranges ?? []) await forget(room, from, to);
}

export async function preview(c: Context, room: Room, w: wire.Message): Promise<void> {
  await messages(c, room, [w], true);
  if (isSecret(room, w.seq)) Object.assign(w, { text: w.text.slice(0, 256).replace(/\p{Cs}$/u, ""), data: NONE, metadata: "" });
}

export async function page(c: Context, room: Room, { items }: wire.Page): Promise<void> {
  for (const { withheld } of items) if (withheld?.reason === wire.HIDDEN || withheld?.reason === wire.EXPIRED) await forget(room, withheld.from, withheld.to);
  await messages(c, room, items.flatMap((i) => i.message ?? []));
}

export async function amendmentPage(c: Context, room: Room, reply: wire.Amendments): Promise<void> {
  await forgetAmended(room, reply);
  await amendments(c, room, reply.amendments);
}

export async function edits(c: Context, room: Room, seq: number, reply: wire.Edits): Promise<void> {
  if (!isSecret(room, seq)) return;
  const [p] = await recordsFor(c, room, [seq], (_, record) => reply.bodies.some((b) => !bodyOf(room, record, b.data)));
  reply.bodies = reply.bodies.flatMap(({ data, at }) => {
    const body = bodyOf(room, p, data);
    return body ? { ...body, at } : [];
  });
}
