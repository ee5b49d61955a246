// The author's side of resends. Each function runs within `Room.run`.
import type { ResendRequest } from "../encryption-api.js";
import { ParleyError } from "../errors.js";
import { run, within } from "../ranges.js";
import type { Span } from "../store.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { lateUserFinder } from "./archive-audiences.js";
import { encodeRecord, encryptRecords } from "./archive.js";
import { loadAge } from "./codes.js";
import type { Context } from "./context.js";
import { pinnedAt } from "./lists.js";
import { isIncomplete } from "./membership.js";
import { partMax, partsMax } from "./notes.js";
import { hasExpired, isYoung, recordsIn, type Plaintext } from "./plaintext.js";
import { encodeMessage } from "./records.js";
import { ownResponses } from "./responses.js";
import { reopened, type Request, type Room } from "./room.js";
import { sendNote } from "./sender.js";
import { append, covering, intersect, same, spansMax, subtract, toWire, union } from "./spans.js";
import { lackingOf } from "./ticks.js";

/** A device gets each message at most this often, in passes that are this far apart. */
export const triesMax = 3;
export const passEvery = 10_000;
/** What one pass reads and sends at most. */
const scanMax = 20_000;
const bytesMax = 1024 * 1024;
/** More than what age adds to a file. */
const overhead = 512;

async function decide(room: Room, q: Request, seq: number, p: Plaintext, serverNow: number): Promise<"resend" | "ask" | "decline"> {
  if (!p.audience || !isYoung(p.at, serverNow)) return "decline";
  const sentAt = (await pinnedLater(room, q.userHash, p)) ? p.at / 1000 : 0;
  return room.vault.mls.decide(room.id, { audience: p.audience, seq, key: fromHex(q.key), userHash: q.userHash, sentAt });
}

/** A copy got its audience when this device read it. A key that was pinned after the message was sent may be a thief's. */
const pinnedLater = async (room: Room, hash: string, p: Plaintext): Promise<boolean> =>
  p.lateUsers?.includes(hash) ?? (!!p.copied && (await pinnedAt(room, hash)) > p.at);

const isOwn = (room: Room, me: string, p: Plaintext): boolean => !!p.content && p.sender === room.vault.hash(me) && !hasExpired(room, p);

/** Returns the requests of the devices that are still in the group, and deletes the others. */
function current(room: Room): Request[] {
  if (room.requests.size === 0 || !room.r.joined) return [];
  const keys = new Set(room.vault.mls.leaves(room.id).map((leaf) => toHex(leaf.key)));
  for (const key of room.requests.keys()) if (!keys.has(key)) room.dropRequest(key);
  return [...room.requests.values()];
}

/** Returns the messages of a request for which the user must decide. */
async function undecided(room: Room, me: string, q: Request, serverNow: number): Promise<number[]> {
  const seqs: number[] = [];
  for await (const [seq, p] of recordsIn(room, subtract(q.asked, q.approved))) {
    if (isOwn(room, me, p) && (await decide(room, q, seq, p, serverNow)) === "ask") seqs.push(seq);
  }
  return seqs;
}

/** Returns the requests for which the user must decide. */
export async function openRequests(room: Room, me: string, serverNow: number): Promise<ResendRequest[]> {
  const open: ResendRequest[] = [];
  for (const q of current(room)) {
    const user = room.nameOf(q.userHash);
    const seqs = await undecided(room, me, q, serverNow);
    if (user !== undefined && seqs.length > 0) open.push({ user, device: q.device, seqs });
  }
  return open;
}

/** Allows the resends that one device has asked for so far. Without `device`, at most one of the user's may be asking. */
export async function approve(room: Room, me: string, serverNow: number, user: string, device: string | undefined): Promise<void> {
  const asking: Request[] = [];
  for (const q of current(room)) {
    const named = q.userHash === room.vault.hash(user) && q.device === (device ?? q.device);
    if (named && (await undecided(room, me, q, serverNow)).length > 0) asking.push(q);
  }
  if (asking.length > 1) {
    const devices = asking.map((q) => q.device).join(", ");
    throw new ParleyError("bad_request", `several devices of ${user} ask for messages: ${devices}; name the one to approve`);
  }
  const [q] = asking;
  if (!q) return;
  room.putRequest({ ...q, approved: intersect(union(q.approved, q.asked), q.want), rest: union(q.rest, q.asked), answeredAt: 0 });
  room.news = true;
}

/** Has the requests of the users whose pin has changed decided again. */
export function reconsider(room: Room): void {
  const { r } = room;
  for (const q of current(room)) if (r.repinned.includes(q.userHash)) room.putRequest({ ...reopened(q), answeredAt: 0 });
  r.repinned = [];
  room.save();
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
  readonly resent: Span[];
  /** Whether it holds back a message that a newer device list might allow. */
  refused: boolean;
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
  if (pass.refused) {
    // the device may have been linked since, and a decline is final
    await c.lists.fetch(room, [user]);
    pass = await plan(c, room, q, todo);
  }
  const { end, asked } = pass;
  const { recipient } = q;
  for await (const resend of resendsOf(recipient, pass)) await sendNote(c, room, { resend });
  // Sending can read the group log, and with it a newer request.
  const now = room.requests.get(q.key);
  if (!now) return;
  const done = within(q.rest, 1, end);
  const tries = counted(q.tries, subtract(done, asked));
  const open = covering(intersect(union(subtract(now.asked, done), asked), now.want), 4 * spansMax);
  room.news ||= !same(open, now.asked);
  const resent = covering(union(now.resent ?? [], pass.resent), 4 * spansMax);
  const answeredAt = todo.length > 0 ? Date.now() : q.answeredAt;
  const next = { ...now, tries, resent, asked: open, rest: subtract(now.rest, done), answeredAt };
  // The device gives up what is declined, and may delete its keys. It asks again when it could get more.
  room.putRequest(now.recipient === recipient ? { ...next, want: subtract(now.want, pass.declined) } : reopened(next));
}

/** Returns `Request.tries` with one more answer about some messages. */
export const counted = (tries: readonly Span[][], answered: Span[]): Span[][] =>
  Array.from({ length: triesMax }, (_, i) =>
    covering(union(tries[i] ?? [], i > 0 ? intersect(tries[i - 1] ?? [], answered) : answered), 4 * spansMax),
  );

/** Yields the contents of the notes that carry a pass. */
export async function* resendsOf(recipient: string, { declined, files }: Pass): AsyncGenerator<Init<wire.Resend>> {
  for (let i = 0; i < declined.length; i += spansMax) yield { recipient, declined: toWire(declined.slice(i, i + spansMax)) };
  if (files.length > 0) await loadAge();
  for (const records of files) {
    const file = await encryptRecords(recipient, records).catch(() => undefined); // the recipient is invalid
    if (!file) break;
    const parts = Math.ceil(file.length / partMax);
    for (let part = 0; part < parts; part++) yield { recipient, part, parts, data: file.subarray(part * partMax, (part + 1) * partMax) };
  }
}

/** Files gathers the records of a pass. */
class Files {
  readonly all: Uint8Array[][] = [];
  bytes = 0;
  #last = Infinity;

  constructor(readonly sizeMax: number) {}

  /** Adds a record to the last file or to a new one, and returns false if it fits no answer. */
  add(record: Uint8Array): boolean {
    if (record.length + overhead > partsMax * partMax) return false;
    if (this.#last + record.length + overhead > this.sizeMax) {
      this.all.push([]);
      this.#last = 0;
    }
    this.all.at(-1)!.push(record);
    this.#last += record.length;
    this.bytes += record.length;
    return true;
  }
}

/** Decides about each own message in some spans. */
export async function plan(c: Context, room: Room, q: Request, spans: readonly Span[]): Promise<Pass> {
  const files = new Files(partMax);
  const pass: Pass = { end: Infinity, asked: [], declined: [], resent: [], refused: false, files: files.all };
  if (spans.length === 0 || (!q.direct && !current(room).some(({ key }) => key === q.key))) return pass;
  if (q.userHash === room.vault.hash(c.me)) return planForSibling(c, room, q, spans);
  let scanned = 0;
  /** The last declined message, extended over the messages of others that follow it. */
  let declinedTo = -1;
  for await (const [seq, p] of recordsIn(room, spans)) {
    if (scanned++ >= scanMax || files.bytes >= bytesMax) return { ...pass, end: seq - 1 };
    addResponses(c, room, q, seq, p, pass, files);
    if (run(q.held ?? [], seq)) continue;
    if (!isOwn(room, c.me, p)) {
      if (seq === declinedTo + 1 && p.sender !== room.vault.hash(c.me)) declinedTo = seq;
      continue;
    }
    const decision = await decide(room, q, seq, p, c.server.now);
    const allowed = decision === "resend" || (decision === "ask" && (c.options.resendToUnverified || !!run(q.approved, seq)));
    pass.refused ||= !allowed;
    if (allowed && files.add(encodeResent(seq, p, undefined, !lackingOf(room, c.me, seq, p).includes(q.userHash)))) {
      append(pass.resent, seq);
    } else if (decision === "ask" && !allowed && !q.direct) {
      // a former member is not asked to approve
      append(pass.asked, seq);
    } else if (!p.copied && !isIncomplete(room, p.audience)) {
      // the sending device may know a wider audience
      append(pass.declined, seq === declinedTo + 1 ? pass.declined.at(-1)![1] : seq, seq);
      declinedTo = seq;
    }
  }
  return pass;
}

function addResponses(c: Context, room: Room, q: Request, seq: number, p: Plaintext, pass: Pass, files: Files): void {
  if (!run(q.responses ?? [], seq)) return;
  const { record, refused } = ownResponses(c, room, q, seq, p);
  pass.refused ||= refused;
  if (record && files.add(record)) append(pass.resent, seq);
}

function encodeResent(seq: number, p: Plaintext, audience: string | undefined, confirmed: boolean): Uint8Array {
  const annotations = p.annotations?.filter((entry) => entry.sender === p.sender).map((entry) => ({ ...entry, audience: undefined }));
  return encodeMessage(seq, { ...p, audience, lateUsers: [], edits: p.edits.slice(-1), reactions: [], annotations }, confirmed);
}

/** Plans for another device of the own user. It also gets the audiences, so that it can answer the other members. */
async function planForSibling(c: Context, room: Room, q: Request, spans: readonly Span[]): Promise<Pass> {
  const { mls } = room.vault;
  const files = new Files((partsMax * partMax) / 2); // the other half is for the ledger
  const pass: Pass = { end: Infinity, asked: [], declined: [], resent: [], refused: !mls.isSibling(fromHex(q.key)), files: files.all };
  if (pass.refused) return pass;
  /** The audiences in each file. */
  const audiences: Set<string>[] = [];
  const lateUsersOf = lateUserFinder(room);
  let scanned = 0;
  for await (const [seq, p] of recordsIn(room, spans)) {
    if (scanned++ >= scanMax || files.bytes >= bytesMax) {
      pass.end = seq - 1;
      break;
    }
    addResponses(c, room, q, seq, p, pass, files);
    if (run(q.held ?? [], seq) || !isOwn(room, c.me, p) || !isYoung(p.at, c.server.now)) continue;
    // The other device would trust an audience for which `pinnedLater` holds.
    const audience = (await lateUsersOf(p)).length > 0 ? undefined : p.audience;
    if (!files.add(encodeResent(seq, p, audience, false))) continue;
    append(pass.resent, seq);
    if (audience) (audiences[files.all.length - 1] ??= new Set()).add(audience);
  }
  audiences.forEach((named, i) => {
    const file = files.all[i]!;
    const ledger = mls.exportLedger(room.id, [...named]);
    const record = encodeRecord({ conversation: { conversation: room.conversation, encryptedSince: room.r.since, ledger } });
    if (file.reduce((size, x) => size + x.length, record.length + overhead) <= partsMax * partMax) file.unshift(record);
  });
  return pass;
}
