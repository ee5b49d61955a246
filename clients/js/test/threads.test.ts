// Threads and polls in timelines, against a real server. SEED repeats a run's random choices.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { MemoryStore, type Client, type Timeline, type TimelineOptions } from "../src/index.js";
import { messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

const long = process.env.LONG || process.env.PARLEY_LONG;
let parley: Parley;
let ann: Client;
let bob: Client;

before(async () => {
  parley = await Parley.start();
  ann = await parley.online("ann");
  bob = await parley.online("bob");
});

after(() => parley.stop());

const only = (thread: number) => ({ thread, threadOnly: true });
const texts = (timeline: Timeline) => timeline.state.rows.flatMap((row) => row.text || []);
const seqs = (timeline: Timeline) => timeline.state.rows.flatMap((row) => row.message?.seq ?? []);

async function opened(c: Client, id: string, options: TimelineOptions): Promise<Timeline> {
  const timeline = c.timeline(id, options);
  await until("the first page", () => !timeline.state.loading);
  return timeline;
}

async function settled(id: string): Promise<void> {
  await eventually(() => [...ann.drafts(id), ...bob.drafts(id)], []);
  await until("both have all messages", () => ann.conversation(id)!.preview?.seq === bob.conversation(id)?.preview?.seq);
}

/** Creates a group in which Ann's message 2 is "root". */
async function group(): Promise<string> {
  const { id } = await ann.createGroup("Team", ["bob"]);
  await ann.send(id, "root");
  await settled(id);
  return id;
}

test("a new device pages through a long thread, and hears of changes to replies that it does not hold", async () => {
  const id = await group();
  const replies = Array.from({ length: long ? 3_000 : 230 }, (_, i) => String(i + 3));
  await Promise.all([...replies.map((text) => ann.send(id, text, only(2))), ann.send(id, "end")]);
  await settled(id);
  await bob.markRead(id);
  await eventually(() => ann.conversation(id)!.tick(replies.length + 3), "read");
  const tablet = await parley.online("bob");
  const thread = await opened(tablet, id, { thread: 2 });
  assert.deepEqual(texts(thread), replies.slice(-50));
  while (thread.state.hasOlder) await thread.loadOlder();
  assert.deepEqual(texts(thread), ["root", ...replies.slice(0, 199)]);
  await ann.edit(id, 3, "edited");
  await ann.deleteForEveryone(id, [4]);
  await tablet.deleteForMe(id, [5]);
  await eventually(() => [texts(thread).slice(0, 3), thread.message(2)?.replies?.count], [["root", "edited", "6"], replies.length - 2]);
  while (thread.state.hasNewer) await thread.loadNewer();
  assert.deepEqual(texts(thread), replies.slice(-200));
  await thread.jumpTo(100);
  assert.ok(texts(thread).includes("100") && thread.state.hasOlder && thread.state.hasNewer);
  for (const around of [undefined, 2, 100]) {
    assert.deepEqual(texts(await opened(tablet, id, { collapseThreads: true, around })), ["root", "end"]);
  }
  assert.deepEqual(texts(await opened(tablet, id, {})), [...replies.slice(-49), "end"]);
  assert.equal((await opened(ann, id, { thread: 2 })).state.rows.at(-1)!.tick, "delivered");
  await tablet.close();
});

test("replies move to the timeline when their root is out of reach, but not when it is deleted", async () => {
  const id = await group();
  const timeline = await opened(bob, id, { collapseThreads: true });
  await ann.send(id, "first", only(2));
  await settled(id);
  const draft = await bob.send(id, "second", only(3));
  assert.deepEqual([draft.thread, draft.replyTo], [2, 3]);
  await settled(id);
  await ann.deleteForEveryone(id, [2]);
  await eventually(() => [texts(timeline), timeline.message(2)?.replies?.count], [[], 2]);
  await bob.markRead(id);
  await bob.deleteForMe(id, [2]);
  await readable(() => texts(timeline), ["first", "second"]);
  const cat = await parley.online("cat");
  await ann.addMembers(id, ["cat"]);
  const views = [await opened(cat, id, { collapseThreads: true }), await opened(cat, id, { thread: 2 })];
  await ann.send(id, "third", only(2));
  await eventually(() => views.map(texts), [["third"], ["third"]]);
});

test("in a small group, a later member follows a thread from its next reply, until they unfollow it", async () => {
  const id = await group();
  await ann.govern(id, { openHistory: true });
  await ann.send(id, "first", only(2));
  await settled(id);
  const dan = await parley.online("dan");
  await ann.addMembers(id, ["dan"]);
  const timeline = await opened(dan, id, {});
  const summary = () => [timeline.message(2)?.replies?.count, timeline.message(2)?.replies?.following];
  await ann.send(id, "second", only(2));
  await eventually(summary, [2, true]);
  await dan.followThread(id, 2, false);
  await ann.send(id, "third", only(2));
  await eventually(summary, [3, false]);
});

test("summaries, timelines and counts equal a recount after concurrent replies, deletions and absences", async (t) => {
  let seed = Number(process.env.SEED ?? Math.ceil(Math.random() * 2 ** 30));
  t.diagnostic(`SEED=${seed}`);
  const random = (below: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % below;
  };
  const id = await group();
  await bob.send(id, "another root");
  await settled(id);
  const store = new MemoryStore();
  const main = await opened(ann, id, { collapseThreads: true });
  const thread = await opened(ann, id, { thread: 2 });
  for (let round = 0; round < (long ? 30 : 4); round++) {
    const last = ann.conversation(id)!.last;
    const sends = [ann, bob, ann, bob, bob].map((c) => c.send(id, "reply", { thread: 2 + random(2), threadOnly: random(3) > 0 }));
    const deletion = last > 3 && random(2) > 0 && ann.deleteForEveryone(id, [4 + random(last - 3)]);
    const tablet = await parley.online("ann", { store });
    await Promise.all([...sends, deletion]);
    await settled(id);
    const fresh = await parley.online("ann");
    const all = await messages(fresh, id);
    const repliesTo = (root: number) => all.filter((m) => m.thread === root && !m.deleted).map((m) => m.seq);
    assert.equal(all[0]!.replies?.count ?? 0, repliesTo(2).length);
    const unread = all.filter((m) => !m.own && !m.threadOnly && !m.deleted).length;
    for (const c of [ann, tablet]) {
      await eventually(
        async () => (await messages(c, id)).map((m) => m.replies),
        all.map((m) => m.replies),
      );
      await eventually(
        () => [c.conversation(id)!.unread, c.conversation(id)!.unreadThreads],
        [unread, fresh.conversation(id)!.unreadThreads],
      );
    }
    await eventually(() => seqs(thread), [2, ...repliesTo(2)]);
    await eventually(() => seqs(main), [1, ...all.filter((m) => !m.threadOnly).map((m) => m.seq)]);
    await Promise.all([tablet.close(), fresh.close()]);
  }
  await ann.markRead(id, main.state.to, { timelineOnly: true });
  for (const { root } of ann.conversation(id)!.unreadThreads ?? []) await ann.markThreadRead(id, root);
  const fresh = await parley.online("ann");
  await eventually(() => [fresh.conversation(id)!.unread, fresh.conversation(id)!.unreadThreads], [0, undefined]);
});

test("a channel's timeline follows the votes, and its follower the pins", async () => {
  const { id } = await ann.createChannel("News");
  await bob.join((await ann.invite(id)).code);
  await ann.sendPoll(id, "Drink?", ["tea", "milk"]);
  const timeline = await opened(bob, id, {});
  const { seq } = await until("the poll", () => timeline.state.rows.find((row) => row.message?.poll)?.message);
  await bob.vote(id, seq, [1]);
  await ann.vote(id, seq, [1]);
  await eventually(() => timeline.message(seq)?.poll?.options[1], { text: "milk", count: 2, mine: true, users: [] });
  await ann.pinMessage(id, seq, true);
  await eventually(() => [bob.conversation(id)!.pinnedMessages, timeline.message(seq)?.pinned], [[seq], true]);
  await ann.deleteForEveryone(id, [seq]);
  await eventually(() => bob.conversation(id)!.pinnedMessages, undefined);
  timeline.close();
});

test("a thread opens and takes replies offline", async () => {
  const id = await group();
  await bob.send(id, "first", only(2));
  await settled(id);
  await parley.end();
  await until("offline", () => ann.connection.status !== "online");
  await ann.send(id, "second", only(2));
  const views = [await opened(ann, id, { thread: 2 }), await opened(ann, id, { collapseThreads: true })];
  await views[0]!.jumpTo();
  const shown = views.map(texts);
  await parley.run();
  assert.deepEqual(shown, [["root", "first", "second"], ["root"]]);
  ann.reconnect();
  await eventually(
    () => views.map(seqs),
    [
      [2, 3, 4],
      [1, 2],
    ],
  );
});

test("a read mark inside a thread reads its replies together with their mentions", async () => {
  const id = await group();
  for (const text of ["seen", "not seen"]) await ann.send(id, text, { ...only(2), mentions: ["bob"] });
  const unread = () => bob.conversation(id)!.unreadThreads;
  await eventually(unread, [{ root: 2, first: 3, last: 4, count: 2, mentions: 2 }]);
  await bob.markRead(id, 3);
  await eventually(unread, [{ root: 2, first: 4, last: 4, count: 1, mentions: 1 }]);
});
