// Converts between stored messages and their form in archives and resends.
import { fromHex, toHex, utf8 } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { encodeRecord } from "./archive.js";
import { timerOf } from "./expiry.js";
import { unmark } from "./marked.js";
import { editsMax, emojiMax, isMessage, keep, type Plaintext } from "./plaintext.js";
import { isPollEntry, withEntries } from "./poll-count.js";
import { gain } from "./progress.js";
import type { Room } from "./room.js";
import { placeUnseen } from "./unseen.js";

/** A larger message loses its oldest edits. */
const messageMax = 1024 * 1024;
const reactionsMax = 8_192;

/** Returns a message as an encoded archive record. */
export function encodeMessage(seq: number, p: Plaintext, confirmed = false): Uint8Array {
  const [sender, target] = [fromHex(p.sender), fromHex(p.digest)];
  const amendments: Init<wire.ArchiveAmendment>[] = [
    ...p.edits.map(({ digest, text, data, card }) => ({
      sender,
      digest: fromHex(digest),
      content: { type: wire.CONTENT_EDIT, kind: p.content?.kind, text, data, card, target },
    })),
    ...p.reactions.map((r) => ({
      sender: fromHex(r.sender),
      digest: fromHex(r.digest),
      at: r.at,
      audience: fromHex(r.audience ?? ""),
      content: { type: wire.CONTENT_REACTION, text: r.emoji, target },
    })),
  ];
  const annotations = p.annotations?.map(({ sender, digest, at, type, data, audience }) => ({
    sender: fromHex(sender),
    digest: fromHex(digest),
    audience: fromHex(audience ?? ""),
    at,
    content: { type, data, target },
  }));
  const record = encodeRecord({
    message: {
      seq,
      at: p.at,
      sender,
      digest: target,
      content: p.content,
      audience: fromHex(p.audience ?? ""),
      amendments,
      annotations,
      confirmed,
      lateUsers: p.lateUsers?.map(fromHex),
    },
  });
  return record.length > messageMax && p.edits.length > 1
    ? encodeMessage(seq, { ...p, edits: p.edits.slice(p.edits.length >> 1) }, confirmed)
    : record;
}

/** Whether a record has the shape that `fill` needs. */
export function isWellFormed(m: wire.ArchiveMessage): boolean {
  const hash = (bytes: Uint8Array) => bytes.length === 16 || bytes.length === 0;
  return (
    m.seq > 0 &&
    Number.isSafeInteger(m.seq) &&
    [m.sender, m.digest, m.audience].every(hash) &&
    (!m.content || (isMessage(m.content) && m.sender.length > 0 && m.digest.length > 0)) &&
    [...m.amendments, ...m.annotations].every((a) => a.content && a.sender.length === 16 && a.digest.length === 16 && hash(a.audience))
  );
}

const audienceOf = ({ audience }: wire.ArchiveAmendment) => (audience.length > 0 ? { audience: toHex(audience) } : {});

/** Adds to a stored message what it lacks of a record, and returns whether that was anything. */
export function fill(
  room: Room,
  known: Plaintext | undefined,
  m: wire.ArchiveMessage,
  extra: Pick<Plaintext, "stranger" | "copied" | "lateUsers"> = {},
): boolean {
  const [sender, digest] = [toHex(m.sender), toHex(m.digest)];
  if (known?.content && known.digest !== digest) return false;
  const old = known?.digest === digest ? known : undefined;
  const edits: Plaintext["edits"] = [];
  /** The new edits that precede a known one. A resend has only the last. */
  const earlier: Plaintext["edits"] = [];
  const reactions: Plaintext["reactions"] = [];
  const seen = new Set([...(old?.edits ?? []), ...(old?.reactions ?? []), ...(old?.annotations ?? [])].map((x) => x.digest));
  for (const a of m.amendments) {
    const { type, text, data, card, target } = a.content!;
    if (type === wire.CONTENT_EDIT && seen.has(toHex(a.digest))) earlier.push(...edits.splice(0));
    if (seen.has(toHex(a.digest)) || toHex(target) !== digest) continue;
    if (type === wire.CONTENT_EDIT && toHex(a.sender) === sender) edits.push({ digest: toHex(a.digest), text, data, card });
    if (type === wire.CONTENT_REACTION && text !== "" && utf8(text).length <= emojiMax) {
      reactions.push({ digest: toHex(a.digest), sender: toHex(a.sender), emoji: text, ...(a.at > 0 && { at: a.at }), ...audienceOf(a) });
    }
  }
  const annotations = m.annotations
    .filter((a) => isPollEntry(a.content!) && toHex(a.content!.target) === digest && !seen.has(toHex(a.digest)))
    .map((a) => ({
      sender: toHex(a.sender),
      digest: toHex(a.digest),
      at: a.at,
      type: a.content!.type,
      data: a.content!.data,
      ...audienceOf(a),
    }));
  const readable = m.content && !old?.content;
  if (!readable && earlier.length + edits.length + reactions.length + annotations.length === 0) return false;
  const at = known?.at ?? m.at;
  const [timer, audience] = [m.content && timerOf(room, m.content, at), toHex(m.audience) || undefined];
  const base = readable || !old ? { at, sender, digest, content: m.content, ...timer, audience, ...extra } : old;
  // Edits that were decrypted while the message was missing are newer than the record's.
  const own = old?.sender === sender ? old.edits : [];
  keep(room, m.seq, {
    ...base,
    edits: [...earlier, ...(readable ? [...edits, ...own] : [...own, ...edits])].slice(-editsMax),
    reactions: [...(old?.reactions ?? []), ...reactions].slice(-reactionsMax),
    annotations: annotations.length > 0 ? withEntries(old?.annotations, annotations) : old?.annotations,
  });
  if (readable) gain(room, m.seq - (known?.idle ?? 0), m.seq);
  if (readable) unmark(room, m.seq);
  if (readable) placeUnseen(room, m.seq, m.content!);
  room.r.recount ||= !!known?.waiting;
  return true;
}
