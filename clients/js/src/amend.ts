import { amendedAnnotations } from "./annotations.js";
import type { AmendmentRecord, MessageRecord } from "./store.js";
import { withReply } from "./thread.js";
import { sameBytes } from "./wire/bytes.js";

/** For each result of `amend`, the reactions that the message had until then. A store returns only the result. */
export const reactionsBefore = new WeakMap<MessageRecord, MessageRecord["reactions"]>();

/** Amendments, those of each message together and in their order. */
export function byMessage(all: readonly AmendmentRecord[]): AmendmentRecord[][] {
  const found = new Map<string, AmendmentRecord[]>();
  for (const a of all) {
    const key = a.conversation + a.seq;
    const of = found.get(key);
    if (of) of.push(a);
    else found.set(key, [a]);
  }
  return [...found.values()];
}

/** A message as it is after what was changed about it; undefined if that makes no difference. */
export function amend(m: MessageRecord | undefined, all: readonly AmendmentRecord[]): MessageRecord | undefined {
  const now = m && all.reduce((before, a) => summarized(a.reply ? before : (a.totals ? withTotals : one)(before, a), a), m);
  if (now && now !== m) reactionsBefore.set(now, m.reactions ?? []);
  return now === m ? undefined : now;
}

/** Returns a message with the summary of its thread after an amendment. Pushes have none, so a newer push does not outdate it. */
function summarized(m: MessageRecord, a: AmendmentRecord): MessageRecord {
  const summary = a.reply ? withReply(m, a.reply) : a.summary;
  return !summary || JSON.stringify(summary) === JSON.stringify(m.summary) ? m : { ...m, summary };
}

/** News of a version that is known say nothing new. What was asked for does: it has the
 * newest body, and what the user himself answers with. */
function one(m: MessageRecord, a: AmendmentRecord): MessageRecord {
  if (m.deleted || (a.news ? a.version <= m.amended : a.version < m.amended)) return m;
  const { conversation, seq, from, at, kind, stream, number, mentions, mentionsEveryone, thread, threadOnly, uncounted, summary } = m;
  // Whom it mentioned is kept, for the counts.
  const kept = {
    ...(mentions && { mentions }), ...(mentionsEveryone && { mentionsEveryone }),
    ...(thread && { thread }), ...(threadOnly && { threadOnly }), ...(uncounted !== undefined && { uncounted }), ...(summary && { summary }),
  };
  if (a.deleted) return { conversation, seq, from, at, kind, stream, number, ...kept, amended: a.version, deleted: true, ...(a.moderated && { moderated: true }) };
  const next: MessageRecord = {
    ...m, amended: a.version,
    ...(a.body && m.streaming && { streaming: false }),
    ...(a.body && (a.body.failed || m.failed) && { failed: !!a.body.failed }),
    ...(a.editedAt > 0 && { editedAt: a.editedAt }),
    ...(a.body && !m.unreadable && (m.text === undefined ? { data: a.body.data } : { text: a.body.text })),
    ...(a.body && !m.unreadable && (a.body.card || m.card) && { card: a.body.card }),
    ...((a.annotations || m.annotations) && { annotations: amendedAnnotations(m.annotations, a) }),
    reactions: reactionsAfter(m, a),
  };
  return isSame(m, next) ? m : next;
}

/** Totals can be older than the user's own reaction, which then stays. */
function withTotals(m: MessageRecord, a: AmendmentRecord): MessageRecord {
  const own = m.reactions?.find((r) => r.mine);
  const reactions = a.reactions.map((r) => ({ ...r, mine: r.emoji === own?.emoji }));
  if (own && !reactions.some((r) => r.mine)) reactions.push({ ...own, count: 1 });
  return m.deleted ? m : { ...m, reactions };
}

/** Returns the reactions after an amendment. A push names the user's own only if it changes it. */
function reactionsAfter(m: MessageRecord | AmendmentRecord, a: AmendmentRecord): AmendmentRecord["reactions"] {
  const mine = a.news?.mine ?? m.reactions?.find((r) => r.mine)?.emoji;
  return a.news ? a.reactions.map((r) => ({ ...r, mine: r.emoji === mine })) : a.reactions;
}

/**
 * Returns a requested amendment combined with a push, if that has overtaken it. Alone it would be ignored as outdated,
 * although it may have a body, reaction or vote that the push omits.
 */
export function withPush(m: AmendmentRecord, a: AmendmentRecord): AmendmentRecord {
  if (a.seq !== m.seq || a.version <= m.version) return m;
  return { ...m, ...a, news: undefined, annotations: amendedAnnotations(m.annotations, a), reactions: reactionsAfter(m, a) };
}

function isSame(a: MessageRecord, b: MessageRecord): boolean {
  return a.amended === b.amended && a.editedAt === b.editedAt && a.text === b.text && a.card === b.card && sameBytes(a.data, b.data) &&
    JSON.stringify(a.annotations) === JSON.stringify(b.annotations) &&
    a.failed === b.failed && JSON.stringify(a.reactions ?? []) === JSON.stringify(b.reactions ?? []);
}
