// Takes the answers to this device's requests for resends. Each function runs within `Room.run`.
import { run } from "../ranges.js";
import type { Span } from "../store.js";
import { fromHex, sameBytes, toHex } from "../wire/bytes.js";
import { join } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { decryptRecords } from "./archive.js";
import { authored } from "./authors.js";
import { loadAge } from "./codes.js";
import type { Context } from "./context.js";
import { isBadInput } from "./mls-errors.js";
import { identityFor, partsMax, type Answer } from "./notes.js";
import { keep, NONE, recordOf, recordsIn, type Plaintext } from "./plaintext.js";
import { mark, owe, URGENT } from "./progress.js";
import { fill, isWellFormed } from "./records.js";
import { takeResponses } from "./responses.js";
import { reopened, type Room } from "./room.js";
import { ignorePermanent } from "./server.js";
import { fromWire, intersect } from "./spans.js";
import { addUnseen } from "./unseen.js";

/** Opens the stored answers. Parts of a resend stay stored until it is whole. */
export async function openAnswers(c: Context, room: Room): Promise<void> {
  const { r, vault } = room;
  const partial = new Map<string, { key: string; data: Uint8Array }[]>();
  await loadAge();
  for await (const [key, answer] of vault.entries<Answer>(room.prefix + "answer/")) {
    const { recipient, declined, data, part, parts } = answer.resend;
    const earlier = partial.get(answer.device) ?? [];
    const own = answer.sender === vault.hash(c.me);
    const identity = identityFor(room, recipient);
    if (!own && recipient === r.requestKeys?.recipient) await decline(room, answer.sender, intersect(fromWire(declined, r.seq), r.want));
    const fits = !!identity && part < parts && parts <= partsMax && (part === 0 || part === earlier.length);
    const pieces = fits ? [...(part > 0 ? earlier : []), { key, data }] : [];
    const whole = fits && pieces.length === parts;
    if (whole && (!own || (await isSibling(c, room, fromHex(answer.key ?? ""))))) {
      const chunks = pieces.map((piece) => piece.data);
      const records = await decryptRecords(identity, join("proto", chunks) as Uint8Array)
        .then((all) => [...all])
        .catch(() => []);
      await accept(c, room, answer.sender, records);
    }
    const kept = whole ? [] : pieces;
    for (const piece of [...earlier, { key }]) if (!kept.some((x) => x.key === piece.key)) vault.delete(piece.key);
    partial.set(answer.device, kept);
  }
  r.answers = false;
  room.save();
}

/** Whether a device may supply the user's own messages. Anyone with the user's token can add a leaf. */
async function isSibling(c: Context, room: Room, key: Uint8Array): Promise<boolean> {
  if (!room.vault.mls.isSibling(key)) await c.lists.fetch(room, [c.me]).catch(ignorePermanent); // it may have been linked since
  return room.vault.mls.isSibling(key);
}

function giveUp(room: Room, seq: number, p: Plaintext): void {
  keep(room, seq, { ...p, waiting: false });
  room.r.recount = true;
}

async function decline(room: Room, author: string, spans: readonly Span[]): Promise<void> {
  mark(room, "refresh", spans);
  for await (const [seq, p] of recordsIn(room, spans)) if (p.waiting && p.sender === author) giveUp(room, seq, p);
}

/**
 * Takes the messages of a resend that were requested, are the sender's, and have the digest of the server's ciphertext.
 * The caller has authenticated the sender.
 */
export async function accept(c: Context, room: Room, sender: string, records: readonly wire.ArchiveRecord[]): Promise<void> {
  const own = sender === room.vault.hash(c.me);
  for (const { conversation, message: m } of records) {
    if (own && conversation) takeLedger(room, conversation);
    for (const a of m ? [...m.amendments, ...m.annotations] : []) a.audience = NONE; // only an archive may supply these
    if (m && !m.content) {
      await takeResponses(c, room, sender, m);
      continue;
    }
    const p = m && run(room.r.want, m.seq) ? await recordOf(room, m.seq) : undefined;
    if (!m || !p?.waiting || p.sender !== sender) continue;
    mark(room, "refresh", [[m.seq, m.seq]]);
    if (!isWellFormed(m) || toHex(m.sender) !== sender || toHex(m.digest) !== p.digest) {
      giveUp(room, m.seq, p);
      continue;
    }
    const amendments = m.amendments.filter((a) => a.content!.type === wire.CONTENT_EDIT);
    m.annotations = m.annotations.filter((a) => toHex(a.sender) === sender); // the author cannot vouch for other votes
    if (p.content) {
      // Another of the author's devices may have it.
      const waiting = ![...amendments, ...m.annotations].some((a) => toHex(a.digest) === p.wantedEdit);
      if (!waiting) giveUp(room, m.seq, p);
      fill(room, { ...p, waiting }, { ...m, amendments });
      if (waiting) continue;
    } else if (own) {
      // Without an audience it counts as a copy, which this device never declines.
      const addressed = m.audience.length > 0 && !!room.vault.mls.addressees(room.id, toHex(m.audience));
      fill(room, p, { ...m, amendments, audience: addressed ? m.audience : NONE }, { copied: !addressed });
      mark(room, "recheck", [[m.seq, m.seq]]);
    } else {
      if (!m.confirmed) addUnseen(room, [[m.seq, m.seq]]);
      fill(room, p, { ...m, amendments, audience: NONE }, authored(room, c.me, sender));
    }
    owe(room, URGENT);
  }
  if (own) for (const q of room.requests.values()) room.putRequest(reopened(q)); // this device can answer more now
}

function takeLedger(room: Room, { conversation, ledger }: wire.ArchiveConversation): void {
  const { vault } = room;
  if (ledger.length === 0 || !sameBytes(conversation, room.conversation)) return;
  try {
    vault.untrusted(vault.mls.digest(ledger), () => vault.mls.importLedger(room.id, ledger));
  } catch (e) {
    if (!isBadInput(e)) throw e;
  }
}
