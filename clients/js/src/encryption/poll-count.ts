// Counts an encrypted poll. The server lists the digest of each user's current vote, and the device counts those that it has decrypted.
import { cardView } from "../card.js";
import { pollOf, type PollTerms } from "../poll.js";
import { toHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { authorOf, type Authored } from "./authors.js";
import type { Room } from "./room.js";

/** A decrypted vote or closing. */
export interface PollEntry extends Authored {
  readonly digest: string;
  /** When the server stored it. */
  readonly at: number;
  /** The fields of its `Content`. */
  readonly type: number;
  readonly data: Uint8Array;
  /** Of an own vote: whom it was for. */
  readonly audience?: string | undefined;
}

/** The part of a stored message that a count needs. */
interface PollRecord extends Authored {
  readonly content?: wire.Content | undefined;
  readonly annotations?: readonly PollEntry[] | undefined;
}

/** A closing has the number of voters, and a count for each of up to 12 options. */
const countSize = 4;
const closingMax = countSize * 13;
const entriesMax = 8_192;
/** How many voters of an option a message names, as on the server. */
const namedMax = 20;

export const isPollEntry = ({ type, data }: wire.Content): boolean =>
  (type === wire.CONTENT_VOTE || type === wire.CONTENT_POLL_CLOSE) && data.length <= closingMax;

/** Adds entries. Of each sender and type it keeps the latest two, because a push in flight may still name the earlier one. */
export function withEntries(known: readonly PollEntry[] = [], fresh: readonly PollEntry[]): PollEntry[] {
  const bySource = new Map<string, PollEntry[]>();
  for (const entry of [...known, ...fresh].sort((a, b) => a.at - b.at)) {
    const source = entry.sender + entry.type;
    bySource.set(source, [...(bySource.get(source) ?? []), entry].slice(-2));
  }
  return [...bySource.values()].flat().slice(-entriesMax);
}

/** Whether the server's name for a sender is theirs, or says that they were erased. Otherwise a member has replayed the ciphertext. */
export const isUser = (room: Room, claimed: string, sender: string): boolean => claimed === "" || room.vault.hash(claimed) === sender;

/** Leaves out the card of an anonymous poll, because every member's device sees who sends a vote. */
export const shownCard = (card = ""): string => (pollOf(card)?.anonymous ? "" : card);

export const termsOf = (p: PollRecord | undefined): PollTerms | undefined => pollOf(shownCard(p?.content?.card));

/** Whether an edit is from or to a poll or a call, which would change the meaning of votes, or the call's key. */
export const changesFixedCard = (...cards: (string | undefined)[]): boolean =>
  cards.some((card) => pollOf(card) ?? cardView({ card })?.card?.type === "call");

/** Whether the closing time has passed at a time in milliseconds. */
export const isOver = ({ closes }: PollTerms, at: number): boolean => !!closes && at >= closes.getTime();

/** Returns the options of a vote, or undefined if the poll does not allow them. */
export function choicesOf({ options, maxChoices }: PollTerms, vote: Uint8Array): number[] | undefined {
  if (vote.length !== 2) return undefined;
  const bits = vote[0]! | (vote[1]! << 8);
  const chosen = [...options.keys()].filter((option) => bits & (1 << option));
  return bits >> options.length === 0 && chosen.length <= maxChoices ? chosen : undefined;
}

const valuesOf = (listed: readonly wire.Annotation[], type: number) => listed.find((a) => a.type === type)?.encrypted ?? [];

/** Returns the digest of the author's final counts, if the server lists any. */
export function closingDigest(listed: readonly wire.Annotation[]): string | undefined {
  const [value] = valuesOf(listed, wire.ANNOTATION_CLOSED);
  return value && toHex(value.digest);
}

/** Whether the server lists a vote or a closing that is not in the record. */
export function lacksPollEntry(p: PollRecord | undefined, listed: readonly wire.Annotation[]): boolean {
  if (listed.length === 0) return false;
  const known = new Set(p?.annotations?.map((entry) => entry.digest));
  return listed.some((a) => a.encrypted.some((value) => !known.has(toHex(value.digest))));
}

function noVotes(options: readonly string[]): wire.Annotation {
  const none = new Uint8Array();
  const tallies = options.map(() => ({ count: 0, users: [] }));
  return { type: wire.ANNOTATION_VOTE, value: none, mine: none, count: 0, tallies, encrypted: [], incomplete: false };
}

/** Returns the listed votes that this device has decrypted, each with the server's name for its sender, and how many it lacks. */
function listedVotes(room: Room, p: PollRecord, listed: readonly wire.Annotation[]) {
  const known = new Map(p.annotations?.map((entry) => [entry.digest, entry]));
  const values = valuesOf(listed, wire.ANNOTATION_VOTE);
  const votes = values.flatMap(({ digest, user }) => {
    const vote = known.get(toHex(digest));
    return vote?.type === wire.CONTENT_VOTE && isUser(room, user, vote.sender) ? { vote, claimed: user } : [];
  });
  return { votes, lacking: values.length - votes.length };
}

/** Adds up the votes that the server lists. The tallies name every voter. */
export function countVotes(room: Room, me: string, p: PollRecord, terms: PollTerms, listed: readonly wire.Annotation[]): wire.Annotation {
  const sum = noVotes(terms.options);
  const { votes, lacking } = listedVotes(room, p, listed);
  sum.incomplete = lacking > 0;
  const counted = new Set<string>();
  for (const { vote, claimed } of votes) {
    const user = authorOf(room, me, vote, claimed);
    const choices = choicesOf(terms, vote.data);
    if (user === undefined || counted.has(vote.sender) || !choices?.length || isOver(terms, vote.at / 1000)) continue;
    counted.add(vote.sender);
    sum.count++;
    if (user === me) sum.mine = vote.data;
    for (const option of choices) {
      sum.tallies[option]!.count++;
      sum.tallies[option]!.users.push(user);
    }
  }
  return sum;
}

/** Returns the data of a closing. */
export function encodeCounts(sum: wire.Annotation): Uint8Array {
  const counters = [sum, ...sum.tallies];
  const view = new DataView(new ArrayBuffer(countSize * counters.length));
  for (const [i, { count }] of counters.entries()) view.setUint32(countSize * i, count, true);
  return new Uint8Array(view.buffer);
}

/** Completes a count from the author's closing, if this device has that and the votes that it lacks can explain the difference. */
function takeFinalCounts(sum: wire.Annotation, p: PollRecord, digest: string | undefined, lacking: number): void {
  const counters = [sum, ...sum.tallies];
  const closing = p.annotations?.find((entry) => entry.digest === digest);
  if (closing?.type !== wire.CONTENT_POLL_CLOSE || closing.sender !== p.sender || closing.data.length !== countSize * counters.length)
    return;
  const view = new DataView(Uint8Array.from(closing.data).buffer);
  const added = counters.map(({ count }, i) => view.getUint32(countSize * i, true) - count);
  const addedVoters = added[0]!;
  if (addedVoters > lacking || added.some((votes) => votes < 0 || votes > addedVoters)) return;
  for (const [i, counter] of counters.entries()) counter.count += added[i]!;
  sum.incomplete = false;
}

/** Replaces what the server says about an encrypted message's votes with this device's count. */
export function translateVotes(room: Room, me: string, p: PollRecord | undefined, listed: readonly wire.Annotation[]): wire.Annotation[] {
  const others = listed.filter((a) => a.type !== wire.ANNOTATION_VOTE);
  if (others.length === listed.length) return others;
  const terms = termsOf(p);
  // The core may still show the poll, if only the key store was lost.
  if (!p || !terms) return [...others, { ...noVotes([]), incomplete: true }];
  const sum = countVotes(room, me, p, terms, listed);
  if (sum.incomplete) takeFinalCounts(sum, p, closingDigest(listed), listedVotes(room, p, listed).lacking);
  for (const tally of sum.tallies) tally.users = tally.users.slice(0, namedMax);
  return [...others, sum];
}
