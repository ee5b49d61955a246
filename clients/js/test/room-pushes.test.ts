// The pushes that stand for many changes in a room.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { fromHex } from "../src/wire/bytes.js";
import * as wire from "../src/wire/schema.js";
import { Fake, message, room, state } from "./fake.js";
import { eventually } from "./wait.js";

const conversation = fromHex(room());

/** A viewer with three unread messages, who has reacted to the last. */
async function viewer(t: TestContext) {
  const fake = Fake.start(t);
  const { c, s } = await fake.online([state({ kind: wire.CONVERSATION_CHANNEL, peer: undefined, members: 10_000 })]);
  s.auto.profiles = true;
  s.say({ message: message(1) }, { message: message(2) }, { message: message(3, { reactions: [{ emoji: "❤", count: 1, mine: true }] }) });
  await eventually(() => c.conversation(room())!.unread, 3);
  const timeline = c.timeline(room());
  await eventually(() => timeline.state.to, 3);
  s.seen.length = 0;
  const messages = () => timeline.state.rows.flatMap((row) => row.message ?? []);
  const refetched = async () => {
    await c.findConversation("nothing");
    return s.seen.filter((r) => r.sync ?? r.amendments ?? r.history);
  };
  return { c, s, messages, refetched };
}

test("one push deletes many messages, without a request", async (t) => {
  const { c, s, messages, refetched } = await viewer(t);
  s.say({ deletions: { conversation, seqs: [3, 1], versions: [10, 11], moderated: true } }, { check: { pushes: 4 } });
  await eventually(() => messages().map((m) => !!m.moderated), [true, false, true]);
  await eventually(() => c.conversation(room())!.unread, 1);
  assert.deepEqual(await refetched(), []);
});

test("totals replace the counts, and keep the user's own reaction", async (t) => {
  const { s, messages, refetched } = await viewer(t);
  const shown = () => messages()[2]!.reactions?.map((r) => `${r.emoji}${r.count}${r.mine ? " mine" : ""}`);
  const push = (emoji: string, count: number) =>
    s.say({ amendment: { conversation, totals: [{ seq: 3, reactions: [{ emoji, count }] }] } });
  push("👍", 7);
  await eventually(shown, ["👍7", "❤1 mine"]);
  push("❤", 2);
  await eventually(shown, ["❤2 mine"]);
  assert.deepEqual(await refetched(), []);
});

test("a mention counts only for staff, as on the server", async (t) => {
  const { c, s } = await viewer(t);
  const counts = () => [c.conversation(room())!.last, c.conversation(room())!.mentions];
  s.say({ message: message(4, { mentions: ["ann"] }) });
  await eventually(counts, [4, 0]);
  s.say({ state: state({ kind: wire.CONVERSATION_CHANNEL, peer: undefined, role: wire.ROLE_ADMIN, last: 4, version: 10 }) });
  s.say({ message: message(5, { mentions: ["ann"], version: 11 }) });
  await eventually(counts, [5, 1]);
});
