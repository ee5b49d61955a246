// The author's side of resends. Each function runs within `Room.run`.
import type { ResendRequest } from "../encryption-api.js";
import { run, within } from "../ranges.js";
import type { Span } from "../store.js";
import { fromHex, toHex } from "../wire/bytes.js";
import { encryptRecords } from "./archive.js";
import { loadAge } from "./codes.js";
import type { Context } from "./context.js";
import { pinnedAt } from "./lists.js";
import { partMax, partsMax } from "./notes.js";
import { hasExpired, isYoung, recordsIn, type Plaintext } from "./plaintext.js";
import { encodeMessage } from "./records.js";
import type { Request, Room } from "./room.js";
import { sendNote } from "./sender.js";
import { append, covering, intersect, same, spansMax, subtract, toWire, union } from "./spans.js";

/** A device gets each answer at most this often, in passes that are this far apart. */
const triesMax = 3;
const passEvery = 10_000;
/** What one pass reads and sends at most. */
const scanMax = 20_000;
const bytesMax = 1024 * 1024;
/** More than what age adds to a file. */
const overhead = 512;

async function decide(room: Room, q: Request, seq: number, p: Plaintext, serverNow: number): Promise<"resend" | "ask" | "decline"> {
  if (!p.audience || !isYoung(p.at, serverNow)) return "decline";
  const decision = room.vault.mls.decide(room.id, p.audience, seq, fromHex(q.key));
  // A copy got its audience when this device read it. A key that was pinned after the message was sent may be a thief's.
  return decision === "resend" && p.copied && (await pinnedAt(room, q.userHash)) > p.at ? "ask" : decision;
}

const isOwn = (room: Room, me: string, p: Plaintext): boolean => !!p.content && p.sender === room.vault.hash(me) && !hasExpired(p);

/** Returns the requests of the devices that are still in the group, and deletes the others. */
function current(room: Room): Request[] {
  if (room.requests.size === 0 || !room.r.joined) return [];
  const keys = new Set(room.vault.mls.leaves(room.id).map((leaf) => toHex(leaf.key)));
  for (const key of room.requests.keys()) if (!keys.has(key)) room.dropRequest(key);
  return [...room.requests.values()];
}

/** Returns the messages for which the user must decide. */
export async function openRequests(room: Room, me: string, serverNow: number): Promise<ResendRequest[]> {
  const open: ResendRequest[] = [];
  for (const q of current(room)) {
    const user = room.nameOf(q.userHash);
    const seqs: number[] = [];
    for await (const [seq, p] of recordsIn(room, subtract(q.asked, q.approved))) {
      if (isOwn(room, me, p) && (await decide(room, q, seq, p, serverNow)) === "ask") seqs.push(seq);
    }
    if (user !== undefined && seqs.length > 0) open.push({ user, device: q.device, seqs });
  }
  return open;
}

/** Allows the resends that a user's devices have asked for so far. */
export function approve(room: Room, user: string): void {
  for (const q of current(room)) {
    if (q.userHash !== room.vault.hash(user) || q.asked.length === 0) continue;
    room.putRequest({ ...q, approved: intersect(union(q.approved, q.asked), q.want), rest: union(q.rest, q.asked), answeredAt: 0 });
    room.news = true;
  }
}

/** Answers the requests that are due, and returns in how many milliseconds the next one is. */
export async function answerRequests(c: Context, room: Room): Promise<number> {
  const { r } = room;
  await c.catchUp(room);
  const amended = c.core.conversations.get(room.id)?.r.amended ?? 0;
  if (amended > r.amended) await c.reader(room).prune(amended);
  if (r.membersStale) await room.listMembers(c.server, c.me);
  const waitOf = (q: Request) => Math.min(q.answeredAt, Date.now()) + passEvery - Date.now();
  for (const { key } of current(room)) {
    const q = room.requests.get(key);
    if (q?.rest.length && waitOf(q) <= 0) await answer(c, room, q);
  }
  const waits = current(room)
    .filter((q) => q.rest.length > 0)
    .map(waitOf);
  r.requests = waits.length > 0;
  room.save();
  return Math.max(Math.min(...waits), 0);
}

interface Pass {
  /** The last sequence that it covers. */
  end: number;
  readonly asked: Span[];
  readonly declined: Span[];
  /** Encoded records, in the groups that form one age file each. */
  readonly files: Uint8Array[][];
}

async function answer(c: Context, room: Room, q: Request): Promise<void> {
  const user = room.nameOf(q.userHash);
  if (user === undefined) {
    // until `listMembers` finds that they have returned
    room.news ||= q.asked.length > 0;
    return room.putRequest({ ...q, rest: [], asked: [] });
  }
  const todo = subtract(q.rest, q.tries[triesMax - 1] ?? []);
  let pass = await plan(c, room, q, todo);
  if (pass.asked.length > 0) {
    // the device may have been linked since
    await c.lists.fetch(room, [user]);
    pass = await plan(c, room, q, todo);
  }
  const { end, asked, declined, files } = pass;
  const { recipient } = q;
  for (let i = 0; i < declined.length; i += spansMax) {
    await sendNote(c, room, { resend: { recipient, declined: toWire(declined.slice(i, i + spansMax)) } });
  }
  if (files.length > 0) await loadAge();
  for (const records of files) {
    const file = await encryptRecords(recipient, records).catch(() => undefined); // the recipient is invalid
    if (!file) break;
    const parts = Math.ceil(file.length / partMax);
    for (let part = 0; part < parts; part++) {
      await sendNote(c, room, { resend: { recipient, part, parts, data: file.subarray(part * partMax, (part + 1) * partMax) } });
    }
  }
  // Sending can read the group log, and with it a newer request.
  const now = room.requests.get(q.key);
  if (!now) return;
  const done = within(q.rest, 1, end);
  const answered = subtract(done, asked);
  const tries = Array.from({ length: triesMax }, (_, i) =>
    covering(union(q.tries[i] ?? [], i > 0 ? intersect(q.tries[i - 1] ?? [], answered) : answered), 4 * spansMax),
  );
  const open = covering(intersect(union(subtract(now.asked, done), asked), now.want), 4 * spansMax);
  room.news ||= !same(open, now.asked);
  room.putRequest({ ...now, tries, asked: open, rest: subtract(now.rest, done), answeredAt: todo.length > 0 ? Date.now() : q.answeredAt });
}

/** Decides about each own message in some spans. */
async function plan(c: Context, room: Room, q: Request, spans: readonly Span[]): Promise<Pass> {
  const pass: Pass = { end: Infinity, asked: [], declined: [], files: [] };
  if (!current(room).some(({ key }) => key === q.key)) return pass;
  let [scanned, bytes, fileSize] = [0, 0, Infinity];
  /** The last declined message, extended over the messages of others that follow it. */
  let declinedTo = -1;
  for await (const [seq, p] of recordsIn(room, spans)) {
    if (scanned++ >= scanMax || bytes >= bytesMax) return { ...pass, end: seq - 1 };
    if (!isOwn(room, c.me, p)) {
      if (seq === declinedTo + 1 && p.sender !== room.vault.hash(c.me)) declinedTo = seq;
      continue;
    }
    const decision = await decide(room, q, seq, p, c.server.now);
    const allowed = decision === "resend" || (decision === "ask" && (c.options.resendToUnverified || !!run(q.approved, seq)));
    const record = allowed ? encodeMessage(seq, { ...p, audience: undefined, edits: p.edits.slice(-1), reactions: [] }) : undefined;
    if (record && record.length + overhead <= partsMax * partMax) {
      if (fileSize + record.length + overhead > partMax) {
        pass.files.push([]);
        fileSize = 0;
      }
      pass.files.at(-1)!.push(record);
      fileSize += record.length;
      bytes += record.length;
    } else if (decision === "ask" && !allowed) {
      append(pass.asked, seq);
    } else if (!p.copied) {
      // the sending device may know a wider audience
      append(pass.declined, seq === declinedTo + 1 ? pass.declined.at(-1)![1] : seq, seq);
      declinedTo = seq;
    }
  }
  return pass;
}
