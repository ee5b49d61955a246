// The timeline against a real server. SEED repeats a run's random choices.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Client, Item, Timeline, TimelineState } from "../src/index.js";
import { endOf, folded, replaced, startOf } from "../src/timeline/items.js";
import { MessageWindow } from "../src/timeline/window.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

const total = process.env.LONG || process.env.PARLEY_LONG ? 10_000 : 600;
let parley: Parley;
let ann: Client;
let bob: Client;

before(async () => {
  parley = await Parley.start();
  [ann, bob] = [await parley.online("ann"), await parley.online("bob", { messagesMax: 500 })];
});

after(() => parley.stop());

/** Creates a group in which each message's text is its sequence. */
async function group(last: number): Promise<string> {
  const { id } = await ann.createGroup("Long", ["bob"]);
  await Promise.all(Array.from({ length: last - 1 }, (_, i) => ann.send(id, String(i + 2))));
  await until("both have the messages", () => [ann, bob].every((client) => client.conversation(id)?.preview?.seq === last));
  return id;
}

async function loaded(timeline: Timeline): Promise<Timeline> {
  await until("the first page", () => !timeline.state.loading);
  return timeline;
}

function assertWhole({ rows, from, to }: TimelineState): void {
  const items = rows.flatMap((row) => row.message ?? row.withheld ?? []);
  let next = from;
  for (const item of items) {
    assert.equal(startOf(item), next);
    next = endOf(item) + 1;
  }
  assert.equal(next, to + 1);
  assert.equal(new Set(rows.map((row) => row.key)).size, rows.length);
  assert.ok(items.length <= 200);
}

test("scrolling back while messages, edits and deletions arrive leaves no gap or double, within the limits", async (t) => {
  strictTest();
  let seed = Number(process.env.SEED ?? Math.ceil(Math.random() * 2 ** 30));
  t.diagnostic(`SEED=${seed}`);
  const random = (below: number): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % below;
  };
  const id = await group(total);
  await bob.markRead(id);
  const timeline = await loaded(bob.timeline(id));
  const seen = new Set<number>();
  timeline.subscribe(() => {
    assertWhole(timeline.state);
    for (let seq = timeline.state.from; seq <= timeline.state.to; seq++) seen.add(seq);
  });
  const changed = new Map<number, string | undefined>([[1, ""]]);
  const outdated = () =>
    timeline.state.rows.filter(({ message: m, text }) => m && text !== (changed.has(m.seq) ? changed.get(m.seq) : String(m.seq)));
  /** Changes a message on the screen, or in the page that is being read. */
  async function change(text: string | undefined): Promise<void> {
    const seq = Math.max(timeline.state.from - 25 + random(50), 1);
    if (changed.has(seq)) return;
    changed.set(seq, text);
    if (text === undefined) await bob.deleteForMe(id, [seq]);
    else await (text ? ann.edit(id, seq, text) : ann.deleteForEveryone(id, [seq]));
  }
  let last = total;
  while (timeline.state.hasOlder) {
    await Promise.all([change("edited"), change(""), change(undefined), ann.send(id, String(++last)), timeline.loadOlder()]);
    await eventually(outdated, []);
  }
  assert.ok(seen.size >= total);
  while (timeline.state.hasNewer) {
    await Promise.all([ann.send(id, String(++last)), timeline.loadNewer()]);
    await eventually(outdated, []);
  }
  await eventually(() => [timeline.state.to, seen.size], [last, last]);
  await until("the device has dropped old messages", async () => (await bob.messages(id, { to: 100 })).holes.length > 0);
  timeline.close();
});

test("what happens while a page is in flight is applied to it", async (t) => {
  const id = await group(20);
  const timeline = await loaded(bob.timeline(id, { pageSize: 5, rowsMax: 30 }));
  const history = bob.history.bind(bob);
  function during(act: () => Promise<unknown>, event: "amended" | "messages"): void {
    const { mock } = t.mock.method(bob, "history", async (...args: Parameters<Client["history"]>) => {
      mock.restore();
      const page = await history(...args);
      await Promise.all([new Promise((resolve) => bob.subscribe(id, (e) => e.type === event && resolve(e))), act()]);
      return page;
    });
  }
  during(() => ann.edit(id, 6, "edited"), "amended");
  await timeline.loadOlder();
  assert.equal(timeline.state.rows[0]!.text, "edited");
  during(() => ann.send(id, "new"), "messages");
  await timeline.jumpTo();
  assert.equal(timeline.state.rows.at(-1)!.text, "new");
  timeline.close();
});

test("a draft becomes its message in one row, with its quote, sender and tick", async () => {
  const id = await group(20);
  await bob.setProfile({ name: "Bob Marsh" });
  const timeline = await loaded(bob.timeline(id, { pageSize: 5 }));
  const [first] = timeline.state.rows;
  const keys = new Set<string>();
  const unsubscribe = timeline.subscribe(() => {
    const replies = timeline.state.rows.filter((row) => row.own);
    for (const { key } of replies) keys.add(key);
    assert.equal(replies.length, keys.size);
  });
  await bob.send(id, "reply", { replyTo: 2 });
  const newest = () => timeline.state.rows.at(-1)!;
  await eventually(() => [newest().tick, newest().senderName, newest().repliedTo?.text], ["delivered", "Bob Marsh", "2"]);
  await ann.deleteForEveryone(id, [2]);
  await until("the quote is deleted", () => newest().repliedTo?.deleted);
  assert.deepEqual([keys.size, timeline.state.rows[0] === first], [1, true]);
  unsubscribe();
  await parley.admin("DELETE", `conversations/${id}`);
  await eventually(() => timeline.state.rows, []);
  timeline.close();
  assert.throws(() => bob.timeline(id, { rowsMax: Infinity }), { code: "bad_request" });
});

test("a load that failed while online is repeated with the next message", async (t) => {
  const id = await group(20);
  const timeline = await loaded(bob.timeline(id, { pageSize: 5 }));
  t.mock.method(bob, "history", () => Promise.reject(new Error("overloaded")), { times: 1 });
  await timeline.loadOlder();
  assert.ok(timeline.state.partial);
  await ann.send(id, "new");
  await eventually(() => [timeline.state.partial, timeline.state.from], [false, 6]);
  timeline.close();
});

test("outdated messages that cannot be read again now are read later", async (t) => {
  const id = await group(5);
  const window = new MessageWindow(ann, id, { pageSize: 5, rowsMax: 20 }, () => {});
  await window.jump();
  await ann.deleteForEveryone(id, [3]);
  const isDeleted = (items: readonly Item[]) => items.some((item) => item.type === "message" && item.deleted);
  await until("the device has the deletion", async () => isDeleted((await ann.history(id)).items));
  t.mock.method(ann, "history", () => Promise.reject(new Error("not connected")), { times: 1 });
  window.apply({ type: "amended", id, items: [], again: { from: 1, to: 5 } });
  await until("a retry is due", () => window.retries.size > 0);
  for (const retry of window.retries.values()) await retry();
  assert.ok(isDeleted(window.items));
});

test("a message that becomes readable splits its run", () => {
  const message = (seq: number, unreadable?: string) => ({ type: "message", seq, unreadable }) as Item;
  const run = folded([1, 2, 3, 4, 5].map((seq) => message(seq, "history")));
  const ranges = folded(replaced(run, [message(3), message(9)])).map((item) => `${startOf(item)}-${endOf(item)}`);
  assert.deepEqual([run.length, ranges], [1, ["1-2", "3-3", "4-5"]]);
});
