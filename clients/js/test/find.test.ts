// Mentions and long threads, without reading everything.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Timeline } from "../src/index.js";
import { agree, Device } from "./encrypted.js";
import { livedIn, type Account } from "./lived-in.mjs";
import { MeteredDevice } from "./metered.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
let account: Account;

before(async () => {
  parley = await Parley.start();
  account = await livedIn(parley, 1, "agent", true);
});

after(() => parley.stop());

const plain = { encryption: undefined as never, catchUpMax: 100 };
const texts = ({ state }: Timeline) => state.rows.flatMap((row) => row.text || []);
const incidents = Array.from({ length: 20 }, (_, i) => `Incident ${i + 1}`);

async function agent(): Promise<MeteredDevice> {
  const d = await new MeteredDevice(parley, account.user).open(plain);
  await d.idle();
  return d;
}

test("a timeline that skipped replies opens offline, and history still has them", async () => {
  const d = await agent();
  assert.deepEqual(texts(await d.timeline(account.threads)), incidents);
  assert.ok((await d.store.messages(account.threads, 1, Infinity, Infinity)).length < 60);
  assert.equal((await d.c.history(account.threads, { after: 1, limit: 50 })).items.length, 50);
  await d.c.close();
  d.loses = () => true;
  await d.open(plain);
  await until("offline", () => d.c.connection.status === "offline");
  const offline = await d.timeline(account.threads);
  await eventually(() => [texts(offline), offline.state.partial], [incidents, false]);
  await d.c.close();
});

test("pages in both directions have each root once", async () => {
  const d = await agent();
  const timeline = await d.timeline(account.threads, { pageSize: 2, around: 400 });
  while (timeline.state.hasOlder) await timeline.loadOlder();
  while (timeline.state.hasNewer) await timeline.loadNewer();
  assert.deepEqual(texts(timeline), incidents);
  await d.c.close();
});

test("skipped replies appear when the user hides their root", async () => {
  const d = await agent();
  const timeline = await d.timeline(account.threads);
  const { seq } = timeline.state.rows.at(-2)!.message!;
  await d.c.deleteForMe(account.threads, [seq]);
  await readable(() => texts(timeline).filter((text) => text.startsWith("Update")).length, 40);
  await d.c.close();
});

test("a search for a mention that the server does not name stops early, and continues", async () => {
  const id = account.tickets[1]!;
  const messages = Array.from({ length: 500 }, () => ({ from: account.colleague, text: "Any news?", at: new Date() }));
  for (let after = 2; after < 5_000; after += 500) await parley.admin("POST", `conversations/${id}/messages`, { after, messages });
  const [seq] = await account.write([id], { mentions: [account.user] });
  const d = await agent();
  d.incoming = (m) => [{ ...m, state: m.state && { ...m.state, mentionedIn: [] } }];
  const { message, next } = await d.c.findMention(id);
  assert.deepEqual([message, next], [undefined, 5_002]);
  assert.equal((await d.c.findMention(id, { after: next })).message?.seq, seq);
  await d.c.close();
});

test("a member is found by all the words of a query, in any order", async () => {
  const { c } = await agent();
  const counts = ["quillfeather zoe", "zo feather", "zoe okafor"].map(async (query) => (await c.searchMembers(query)).length);
  assert.deepEqual(await Promise.all(counts), [1, 1, 0]);
  await c.close();
});

test("mentions are found by view, and not once they are read", async () => {
  const id = account.tickets[2]!;
  const mentions = [account.user];
  const [reply] = await account.write([id], { mentions, thread: 2, threadOnly: true });
  const [later] = await account.write([id], { mentions });
  const { c } = await agent();
  const queries = [{}, { timelineOnly: true }, { thread: 2 }, { after: reply }];
  const found = () => Promise.all(queries.map(async (q) => (await c.findMention(id, q)).message?.seq));
  assert.deepEqual(await found(), [reply, later, reply, later]);
  await c.markRead(id, later, { timelineOnly: true });
  assert.deepEqual(await found(), [reply, undefined, reply, undefined]);
  await c.close();
});

test("in an encrypted chat, the device checks the mention that the server names", async () => {
  const [ann, bob] = await Promise.all([new Device(parley, "ann").online(), new Device(parley, "bob").online()]);
  const { id } = await ann.c.createGroup("Secret", ["bob"], { encrypted: true });
  await ann.say(id, "for nobody");
  await agree(id, ann, bob);
  await ann.c.send(id, "for bob", { mentions: ["bob"] });
  await until("mentioned", () => bob.c.conversation(id)!.mentions === 1);
  assert.equal((await bob.c.findMention(id)).message?.text, "for bob");
  bob.incoming = (m) => [{ ...m, state: m.state && { ...m.state, mentionedIn: [m.state.last - 1] } }];
  assert.equal((await bob.c.findMention(id)).message?.text, "for bob");
});
