// Reads the key store for a search: it has the decrypted messages that the core's store never had, or has dropped.
import { top } from "../ranges.js";
import type { MessageRecord, Span } from "../store.js";
import { toHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { authorOf } from "./authors.js";
import { contradicts } from "./files.js";
import { isSecret, recordsIn, replyTarget } from "./plaintext.js";
import { shownCard } from "./poll-count.js";
import type { Room } from "./room.js";

/** Returns the sequences that can have a record, and those that were decrypted or need nothing. */
export function decryptedRanges({ r }: Room): { stored: Span[]; have: Span[] } {
  return { stored: r.first ? [[r.first, Math.max(r.seq, top(r.have))]] : [], have: r.have };
}

/**
 * Returns the readable messages in some spans, with their newest body and without reactions. A record has only
 * the hash of its author, so a former member who is not among `names` is returned without a name.
 */
export async function decrypted(room: Room, me: string, spans: readonly Span[], names: readonly string[]): Promise<MessageRecord[]> {
  const byHash = new Map(names.filter(Boolean).map((name) => [room.vault.hash(name), name]));
  const all: MessageRecord[] = [];
  for await (const [seq, p] of recordsIn(room, spans)) {
    const c = p.content;
    const from = authorOf(room, me, p, byHash.get(p.sender) ?? "");
    const expired = room.vault.clock.endOf(p) <= room.vault.clock.likely;
    if (!c || from === undefined || !isSecret(room, seq) || expired || (await contradicts(room, c.files))) continue;
    const { text, data, card } = p.edits.at(-1) ?? c;
    all.push({
      conversation: room.id,
      seq,
      from,
      at: p.at,
      kind: c.kind,
      stream: 0n,
      number: 0,
      amended: 0,
      ...(c.kind === wire.KIND_TEXT ? { text, markdown: c.markdown } : { data }),
      ...(p.edits.length > 0 && { editedAt: p.at }),
      replyTo: c.replyTo && (await replyTarget(room, seq, c)),
      ...(c.thread > 0 && { thread: c.thread, threadOnly: c.threadOnly }),
      forwarded: c.forwarded,
      mentions: c.mentions,
      metadata: c.metadata,
      card: shownCard(card),
      mentionsEveryone: c.mentionsEveryone,
      media: c.files.map((file) => toHex(file.media)),
    });
  }
  return all;
}
