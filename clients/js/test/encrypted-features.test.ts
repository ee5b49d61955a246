// Pins, polls, link previews and threads in encrypted conversations, against the real server.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { MemoryStore, type Message, type TimelineOptions } from "../src/index.js";
import type * as wire from "../src/wire/schema.js";
import { link, signIn } from "./accounts.js";
import { agree, Device, messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => signIn(new Device(parley, user));

async function group(name: string): Promise<[Device, Device, Device, string]> {
  const [ann, bob, cem] = [await device("ann-" + name), await device("bob-" + name), await device("cem-" + name)];
  const { id } = await ann.c.createGroup("g", [bob.user, cem.user], { encrypted: true });
  await agree(id, ann, bob, cem);
  return [ann, bob, cem, id];
}

/** Waits for the receipt of a draft, and returns its sequence. */
async function sent(d: Device, id: string, draft: Promise<unknown>): Promise<number> {
  await draft;
  await eventually(() => d.c.drafts(id), []);
  return (await messages(d.c, id)).findLast((m) => m.own)!.seq;
}

async function shows(d: Device, id: string, seq: number, part: (m: Message) => unknown, want: unknown): Promise<void> {
  await eventually(async () => (await messages(d.c, id)).filter((m) => m.seq === seq).map(part), [want]);
}

/** Describes a poll as its counts, with a star for the user's choices. */
function totals({ poll }: Message): string {
  const counts = poll?.options.map(({ count, mine }) => count + (mine ? "*" : "")) ?? [];
  return [...counts, `of ${poll?.voters}`, poll?.closed && "closed", poll?.incomplete && "incomplete"].filter(Boolean).join(" ");
}

async function hasRows(d: Device, id: string, options: TimelineOptions, want: string[]): Promise<void> {
  const timeline = d.c.timeline(id, options);
  timeline.subscribe(() => {});
  const texts = () => timeline.state.rows.flatMap((row) => row.message?.text || []);
  await eventually(texts, want).finally(() => timeline.close());
}

const messagesIn = (m: wire.ServerMessage): wire.Message[] =>
  [m.message, ...(m.page?.items.map((i) => i.message) ?? []), ...(m.threadPage?.replies ?? [])].filter((w) => !!w);

const annotationsIn = (m: wire.ServerMessage): wire.Annotation[] =>
  [...messagesIn(m), m.amendment, ...(m.amendments?.amendments ?? [])].flatMap((w) => w?.annotations ?? []);

function serverStores(text: string): boolean {
  const files = readdirSync(parley.dir + "/data", { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.some((file) => readFileSync(`${file.parentPath}/${file.name}`).includes(text));
}

test("the server learns no poll, choice or link, and an offline device ends with the same totals", async () => {
  const [ann, bob, cem, id] = await group("count");
  const poll = await sent(ann, id, ann.c.sendPoll(id, "marker?", ["marker a", "marker b", "marker c"], { maxChoices: 2 }));
  await shows(cem, id, poll, totals, "0 0 0 of 0");
  await cem.c.close();
  await bob.c.react(id, poll, "👍");
  await Promise.all([ann.c.vote(id, poll, [0, 2]), ...[[0], [], [1], [2]].map((options) => bob.c.vote(id, poll, options))]);
  await shows(ann, id, poll, totals, "1* 0 2* of 2");
  await shows(bob, id, poll, (m) => [totals(m), m.reactions[0]?.mine], ["1 0 2* of 2", true]);
  await shows(await signIn(cem), id, poll, totals, "1 0 2 of 2");
  assert.deepEqual((await cem.c.voters(id, poll, 2)).users.toSorted(), [ann.user, bob.user]);
  const sizes = bob.requests.flatMap(({ annotate }) => (annotate ? annotate.data.length + annotate.value.length : []));
  assert.equal(new Set(sizes).size, 1);

  for (const options of [[3], [0, 1, 2]]) await assert.rejects(bob.c.vote(id, poll, options), { code: "bad_request" });
  await assert.rejects(ann.c.edit(id, poll, "other"), { code: "not_allowed" });
  await assert.rejects(ann.c.sendPoll(id, "q", ["a", "b"], { anonymous: true }), { code: "encrypted" });
  await ann.c.control(id, { permissions: { poll: "admin" } });
  await eventually(() => bob.c.conversation(id)!.may?.includes("poll"), false);
  await assert.rejects(bob.c.sendPoll(id, "q", ["a", "b"]), { code: "not_allowed" });
  await assert.rejects(bob.c.closePoll(id, poll), { code: "not_allowed" });
  await ann.c.vote(id, poll, []);
  await ann.c.closePoll(id, poll);
  await ann.c.closePoll(id, poll);
  await assert.rejects(cem.c.vote(id, poll, [0]), { code: "too_late" });
  await shows(cem, id, poll, totals, "0 0 1 of 1 closed");

  const url = "https://marker.example/a";
  const page = await sent(ann, id, ann.c.send(id, url, { card: { type: "link", url, title: "marker" } }));
  await shows(bob, id, page, (m) => m.link?.title, "marker");
  await assert.rejects(bob.c.vote(id, page, [0]), { code: "bad_request" });
  await ann.c.edit(id, page, "no link");
  await shows(bob, id, page, (m) => m.card, undefined);
  assert.deepEqual([serverStores(ann.user), serverStores("marker")], [true, false]);
  await ann.c.deleteForEveryone(id, [poll, page]);
  await eventually(async () => /marker|annotations/.test(await cem.stored()), false);
});

describe("in the long form", { skip: !(process.env.LONG || process.env.PARLEY_LONG) && "set LONG=1", concurrency: 4 }, () => {
  test("all four survive a backup, a link and a resend", async () => {
    const [ann, lost, cem, id] = await group("devices");
    const url = "https://news.example/a";
    const poll = await sent(ann, id, ann.c.sendPoll(id, "q", ["a", "b"]));
    const first = await sent(cem, id, cem.c.send(id, url, { card: { type: "link", url, title: "News" }, thread: poll, threadOnly: true }));
    await ann.c.pinMessage(id, first, true);
    await cem.c.vote(id, poll, [0]);
    const code = await lost.c.encryption.enableBackup();
    await lost.c.vote(id, poll, [1]);
    await lost.c.encryption.backUp();
    await lost.c.close();
    await sent(ann, id, ann.c.send(id, "resent", { thread: poll, threadOnly: true }));

    const restored = await device(lost.user);
    await restored.c.encryption.restore(code);
    const check = async (d: Device) => {
      await shows(d, id, poll, (m) => [totals(m), m.replies?.count], ["1 1* of 2", 2]);
      await hasRows(d, id, { thread: poll }, ["q\n1. a\n2. b", url, "resent"]);
      await hasRows(d, id, { collapseThreads: true }, ["q\n1. a\n2. b"]);
      await eventually(async () => (await d.c.pinnedMessages(id)).map((m) => m.link?.title), ["News"]);
      assert.deepEqual((await d.c.threads(id)).roots.map(totals), ["1 1* of 2"]);
    };
    await check(restored);
    await check(await link(restored, await device(lost.user)));
  });

  test("a device that lacks votes says so, until it gets the author's final counts", async () => {
    const [ann, lost, cem, id] = await group("final");
    const early = await sent(ann, id, ann.c.sendPoll(id, "closed before the restore", ["a", "b"]));
    const late = await sent(ann, id, ann.c.sendPoll(id, "closed after it", ["a", "b"]));
    const own = await sent(lost, id, lost.c.sendPoll(id, "closed without every vote", ["a", "b"]));
    const code = await lost.c.encryption.enableBackup();
    await lost.c.close();
    const resent = await sent(ann, id, ann.c.sendPoll(id, "not in the backup", ["a", "b"]));
    for (const poll of [early, late, own, resent]) await cem.c.vote(id, poll, [1]);
    await cem.c.close(); // or it would resend its votes
    for (const poll of [early, resent]) await ann.c.closePoll(id, poll);
    const restored = await device(lost.user);
    await restored.c.encryption.restore(code);
    await shows(restored, id, late, totals, "0 0 of 0 incomplete");
    await restored.c.closePoll(id, own);
    await ann.c.closePoll(id, late);
    for (const poll of [early, late, resent]) await shows(restored, id, poll, totals, "0 1 of 1 closed");
    await shows(restored, id, own, totals, "0 0 of 0 closed incomplete");
    await shows(ann, id, own, totals, "0 1 of 1 closed");
  });

  test("a vote that is moved, repeated, forged or late does not count", async () => {
    const [ann, bob, cem, id] = await group("forged");
    const closes = new Date(Date.now() + 86_400_000);
    const one = await sent(ann, id, ann.c.sendPoll(id, "one", ["a", "b"]));
    const two = await sent(ann, id, ann.c.sendPoll(id, "two", ["a", "b"]));
    const timed = await sent(ann, id, ann.c.sendPoll(id, "timed", ["a", "b"], { closes }));
    cem.incoming = (m) => {
      for (const a of annotationsIn(m)) {
        Object.assign(a, { encrypted: [...a.encrypted, ...a.encrypted], count: 9, tallies: [{ count: 9 }], mine: Uint8Array.of(1, 0) });
      }
      for (const entry of m.groupLog?.entries ?? []) if (entry.seq === timed) entry.at = closes.getTime() * 1000;
      return [m];
    };
    await bob.c.vote(id, timed, [0]);
    await bob.c.vote(id, one, [1]);
    await shows(cem, id, one, totals, "0 1 of 1");
    await shows(cem, id, timed, totals, "0 0 of 0");
    bob.outgoing = (q) => Object.assign(q.annotate ?? {}, { seq: two });
    await bob.c.vote(id, one, [0]);
    for (const d of [ann, bob, cem]) await shows(d, id, two, totals, "0 0 of 0 incomplete");
  });

  test("a server that changes the clear fields cannot hide or move a message", async () => {
    const [ann, bob, , id] = await group("moved");
    const root = await sent(bob, id, bob.c.send(id, "root"));
    const other = await sent(bob, id, bob.c.send(id, "other"));
    const cases = {
      honest: [{ thread: root, threadOnly: true }, {}],
      hidden: [{}, { thread: root, threadOnly: true }],
      collapsed: [{ thread: root }, { threadOnly: true }],
      moved: [{ thread: root, threadOnly: true }, { thread: other }],
    } as const;
    for (const [text, [options, clear]] of Object.entries(cases)) {
      ann.outgoing = (q) => Object.assign(q.send ?? {}, clear);
      await sent(ann, id, ann.c.send(id, text, options));
    }
    await hasRows(bob, id, { collapseThreads: true }, ["root", "other", "hidden", "collapsed", "moved"]);
    await hasRows(bob, id, { thread: other }, ["other"]);
    const unread = () => [bob.c.conversation(id)!.unread, bob.c.conversation(id)!.unreadThreads?.length];
    await eventually(unread, [0, 2]);
    for (const seq of [root, other]) await bob.c.markThreadRead(id, seq);
    await eventually(async () => (await bob.c.badge()).threads ?? 0, 0);
  });

  test("a server cannot hide a system message in a thread, or a thread with its root", async () => {
    const [ann, bob, , id] = await group("buried");
    await bob.c.close();
    const root = await sent(ann, id, ann.c.send(id, "root"));
    await sent(ann, id, ann.c.send(id, "reply", { thread: root, threadOnly: true }));
    await ann.c.pinMessage(id, root, true);
    bob.incoming = (m) => {
      for (const w of messagesIn(m)) {
        if (w.seq === root) Object.assign(w, { deleted: true, thread: 1, threadOnly: true });
        if (w.event) Object.assign(w, { thread: root, threadOnly: true });
      }
      return [m];
    };
    await hasRows(await signIn(bob), id, { collapseThreads: true }, ["reply"]);
    const [pin] = (await bob.c.history(id, { after: root + 1, limit: 1 })).items as Message[];
    assert.deepEqual([pin?.event?.type, pin?.threadOnly], ["pinned", undefined]);
  });

  test("a server cannot swap two roots, or leave a reply out of its thread", async () => {
    const [ann, bob, cem, id] = await group("roots");
    await cem.c.close();
    const lunch = await sent(ann, id, ann.c.send(id, "Lunch?"));
    await ann.say(id, "Your car?");
    const roots = ann.requests
      .flatMap((q) => q.send?.data ?? [])
      .slice(-2)
      .reverse();
    await sent(ann, id, ann.c.send(id, "Yes", { thread: lunch, threadOnly: true }));
    cem.incoming = (m) => {
      for (const w of messagesIn(m)) w.data = roots[w.seq - lunch] ?? w.data;
      return [m];
    };
    await hasRows(await signIn(cem), id, { collapseThreads: true }, ["Your car?", "Lunch?", "Yes"]);
    await hasRows(cem, id, { thread: lunch }, ["Your car?"]);

    // Without its messages, the core asks the server for the thread.
    await ann.say(id, ...Array.from({ length: 60 }, () => "later"));
    await until("the messages", () => bob.c.conversation(id)!.last === ann.c.conversation(id)!.last);
    await bob.c.markRead(id);
    await eventually(async () => (await bob.c.badge()).unread, 0);
    await bob.c.close();
    bob.store = new MemoryStore();
    bob.incoming = (m) => {
      if (m.threadPage) m.threadPage.replies = [];
      return [m];
    };
    await hasRows(await signIn(bob), id, { thread: lunch }, ["Lunch?", "Yes"]);
    assert.ok(bob.requests.some((q) => q.thread));
  });
});

test("a draft that slow mode has refused leaves the vault when it is cancelled, and the next one arrives", async () => {
  const [ann, bob, , id] = await group("cancel");
  await ann.c.control(id, { slowMode: 3600 });
  await bob.say(id, "first");
  const draft = await bob.c.send(id, "regret");
  await eventually(async () => (await bob.stored()).includes('"refused":true'), true);
  await eventually(
    () =>
      bob.c.discard(draft).then(
        () => true,
        () => false,
      ),
    true,
  );
  await eventually(async () => (await bob.stored()).includes("/unsent/"), false);
  await ann.c.control(id, { slowMode: 0 });
  await bob.say(id, "second");
  await eventually(async () => (await messages(ann.c, id)).map((m) => m.text), ["first", "second"]);
});
