// Votes in encrypted polls, closes them, and lists their voters.
import type { PollTerms } from "../poll.js";
import { fromHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import type { Context } from "./context.js";
import { isSecret, recordOf, type Plaintext } from "./plaintext.js";
import { choicesOf, countVotes, encodeCounts, isOver, termsOf } from "./poll-count.js";
import type { Room } from "./room.js";
import { amend } from "./sender.js";
import { Refused } from "./server.js";

async function storedPoll(c: Context, room: Room, seq: number): Promise<{ p: Plaintext; terms: PollTerms }> {
  const p = await c.reader(room).target(seq);
  const terms = termsOf(p);
  if (!p) throw Refused.as(seq > 0 && seq <= room.r.seq ? "too_late" : "bad_request", `message ${seq} is deleted or does not exist`);
  if (!isSecret(room, seq)) throw Refused.as("too_late", `message ${seq} was sent before encryption was turned on, and takes no votes`);
  if (!terms) throw Refused.as("bad_request", `message ${seq} is not a poll that this device can read`);
  return { p, terms };
}

/** Counts the votes that the server lists now. It is undefined for a poll from before encryption, which the server counts. */
async function currentCount(c: Context, room: Room, seq: number): Promise<wire.Annotation | undefined> {
  if (!room.r.since) await c.readState(room);
  if (!isSecret(room, seq)) return undefined;
  const page = await c.server.ask({ history: { conversation: room.conversation, from: seq, to: seq } }, "page");
  await c.catchUp(room);
  const { p, terms } = await storedPoll(c, room, seq);
  return countVotes(room, c.me, p, terms, page.items[0]?.message?.annotations ?? []);
}

const sealed =
  ({ conversation, seq, type }: Init<wire.Annotate>) =>
  (data: Uint8Array) => ({ annotate: { conversation, seq, type, data } });

/** A retraction has the size of a vote, so the server cannot tell them apart. */
export function vote(c: Context, room: Room, q: Init<wire.Annotate>): Promise<wire.ServerMessage> {
  const { seq = 0, value } = q;
  const data = value?.length ? value : new Uint8Array(2);
  return amend(c, room, seq, sealed(q), async () => {
    const { p, terms } = await storedPoll(c, room, seq);
    if (!choicesOf(terms, data)) {
      throw Refused.as("bad_request", `a vote can choose up to ${terms.maxChoices} of the poll's ${terms.options.length} options`);
    }
    if (isOver(terms, c.server.now)) throw Refused.as("too_late", "the poll is closed");
    return { type: wire.CONTENT_VOTE, data, target: fromHex(p.digest) };
  });
}

/** Only an author who has every vote can vouch for the final counts. Others close the poll without them. */
export async function closePoll(c: Context, room: Room, q: Init<wire.Annotate>): Promise<wire.ServerMessage> {
  const { seq = 0 } = q;
  const closing = await c.rooms.run(room, async () => {
    const sum = await currentCount(c, room, seq);
    const p = await recordOf(room, seq);
    if (!sum || sum.incomplete || p?.sender !== room.vault.hash(c.me)) return undefined;
    return { type: wire.CONTENT_POLL_CLOSE, data: encodeCounts(sum), target: fromHex(p.digest) };
  });
  return closing ? amend(c, room, seq, sealed(q), async () => closing) : c.server.write({ annotate: q });
}

/** Answers from this device's count, in one page. */
export async function voters(c: Context, room: Room, q: Init<wire.GetVoters>): Promise<wire.ServerMessage> {
  const { seq = 0, option = 0 } = q;
  const sum = await c.rooms.run(room, () => currentCount(c, room, seq));
  if (!sum) return c.server.write({ voters: q });
  const tally = sum.tallies[option];
  if (!tally) throw Refused.as("bad_request", `the poll has no option ${option}`);
  return { replyTo: 0, voters: { users: tally.users, cursor: new Uint8Array() } };
}
