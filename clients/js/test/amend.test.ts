// Messages that are changed after they came: by news, by asking, and in whichever order that arrives.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore, type AnyEvent, type Client, type Item, type Message } from "../src/index.js";
import { blankRecord, Conv } from "../src/core/conversation.js";
import { Mirror } from "../src/mirror.js";
import { conversationData } from "../src/views.js";
import { fromHex } from "../src/wire/bytes.js";
import type { Init } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { message, next, pageOf, record, room, sleep, state, withFake, type Fake, type FakeConnection } from "./fake.js";
import { until } from "./wait.js";

const conversation = fromHex(room());
const amendment = (seq: number, version: number, more: Init<wire.Amendment> = {}): Init<wire.ServerMessage> => ({ amendment: { conversation, seq, version, by: "bob", ...more } });
const edited = (text: string): Init<wire.Amendment> => ({ editedAt: 5_000_000, body: { text } });

/** A message in one line. */
function show(m: Item): string {
  if (m.type === "withheld") return `${m.from}-${m.to}`;
  const reactions = m.reactions.map((r) => `${r.emoji}${r.count}${r.mine ? "!" : ""}`).sort();
  return [m.seq, m.deleted ? "deleted" : m.text, ...(m.editedAt ? ["edited"] : []), ...reactions].join(" ");
}
const held = async (c: Client): Promise<string[]> => (await c.messages(room())).items.map(show);
const amended = (events: readonly AnyEvent[]): string[] => events.flatMap((e) => (e.type === "amended" ? e.items.map(show) : []));

test("what is changed shows at once, and an older change not over a newer one", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  const events = record(c, "amended");
  s.say({ message: message(1) }, { message: message(2) });
  await until("there", () => c.conversation(room())!.unread === 2);
  s.say(amendment(1, 9, edited("new")), amendment(1, 8, edited("old")));
  s.say(amendment(2, 10, { by: "ann", emoji: "👍", reactions: [{ emoji: "👍", count: 1, users: ["ann"] }] }));
  s.say(amendment(2, 11, { emoji: "👍", reactions: [{ emoji: "👍", count: 2, users: ["ann", "bob"] }] }));
  await until("changed", () => amended(events).includes("2 m2 👍2!"));
  assert.deepEqual(await held(c), ["1 new edited", "2 m2 👍2!"]);
  assert.equal(show(c.conversation(room())!.preview!), "2 m2 👍2!");
  s.say(amendment(2, 12, { deleted: true }));
  await until("counted", () => c.conversation(room())!.unread === 1);
  assert.equal(show(c.conversation(room())!.preview!), "2 deleted");
  assert.equal((await held(c))[1], "2 deleted");
  await s.silent(20); // nothing was missing, so nothing is asked for
}));

test("after an absence, what was changed is asked for once, and told once", withFake(async (fake) => {
  const store = new MemoryStore();
  const first = await fake.online([state()], { store });
  first.s.say(...[1, 2, 3].map((seq) => ({ message: message(seq) })));
  await until("there", () => first.c.conversation(room())!.unread === 3);
  await first.c.close();

  const c = await fake.open({ store });
  const events = record(c, "amended");
  const s = await fake.accept();
  s.states = [state({ last: 3, version: 9, ordinal: 3, gone: 1, amended: 9 })];
  s.welcome();
  const r = await s.request();
  assert.deepEqual([r.amendments!.from, r.amendments!.to, r.amendments!.since], [1, 3, 2]);
  s.reply(r, { amendments: { conversation, version: 9, from: 1, to: 2, amendments: [{ seq: 1, version: 7, ...edited("new") }] } });
  const rest = await s.request();
  assert.deepEqual([rest.amendments!.from, rest.amendments!.to], [3, 3]);
  s.reply(rest, { amendments: { conversation, version: 9, from: 3, to: 3, amendments: [{ seq: 3, version: 9, deleted: true }] } });
  await until("told", () => amended(events).length === 2);
  assert.deepEqual(await held(c), ["1 new edited", "2 m2", "3 deleted"]);
  assert.equal(c.conversation(room())!.unread, 2);

  s.cut();
  const again = await fake.accept();
  again.states = s.states;
  again.welcome();
  await until("online", () => c.connection.status === "online");
  await again.silent(30);
  assert.equal(amended(events).length, 2);
}));

test("a reaction that overtakes the answer with a missed edit does not hide that edit", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  s.say({ message: message(1) }, { message: message(2) });
  s.say({ state: state({ last: 2, version: 9, ordinal: 2, amended: 9 }) });
  const r = await s.request();
  const own = { emoji: "a", count: 1, users: ["ann"] };
  const other = { emoji: "b", count: 1, users: ["bob"] };
  s.say(amendment(1, 10, { editedAt: 5_000_000, emoji: "b", reactions: [own, other] }));
  s.say(amendment(2, 11, edited("newest")), amendment(2, 12, { editedAt: 5_000_000, emoji: "b", reactions: [other] }));
  const amendments = [{ seq: 1, version: 8, ...edited("missed"), reactions: [{ ...own, mine: true }] }, { seq: 2, version: 9, ...edited("older") }];
  s.reply(r, { amendments: { conversation, version: 9, from: 1, to: 2, amendments } });
  s.say({ message: message(3, { version: 13 }) });
  await until("the next message", () => c.conversation(room())!.unread === 3);
  assert.deepEqual(await held(c), ["1 missed edited a1! b1", "2 newest edited b1", "3 m3"]);
}));

test("what is read to the end is read, also while changes are asked for", withFake(async (fake) => {
  const store = new MemoryStore();
  const first = await fake.online([state()], { store });
  first.s.say(...[1, 2, 3].map((seq) => ({ message: message(seq) })));
  await until("there", () => first.c.conversation(room())!.unread === 3);
  await first.c.close();

  const c = await fake.open({ store });
  const s = await fake.accept();
  s.states = [state({ last: 3, version: 9, ordinal: 3, amended: 9 })];
  s.welcome();
  const r = await s.request();
  await c.markRead(room());
  assert.equal(c.conversation(room())!.unread, 0);
  s.reply(r, { amendments: { conversation, version: 9, from: 1, to: 3, amendments: [{ seq: 3, version: 9, deleted: true }] } });
  await next(c, "amended");
  assert.equal(c.conversation(room())!.unread, 0);
}));

test("a change that comes while its message is on its way is not lost", withFake(async (fake) => {
  strictTest();
  const { c, s } = await fake.online([state({ last: 5, delivered: 5, read: 5, ordinal: 5, readOrdinal: 5, version: 6 })]);
  const page = c.history(room());
  const r = await s.request();
  s.say(amendment(4, 7, edited("new"))); // after the server read the page
  s.reply(r, pageOf(1, 5, 5));
  assert.equal((await page).items.length, 5);
  const missed = await s.request();
  s.reply(missed, { amendments: { conversation, version: 7, from: 1, to: 5, amendments: [{ seq: 4, version: 7, ...edited("new") }] } });
  const e = await next(c, "amended");
  assert.deepEqual(e.items.map(show), ["4 new edited"]);
}));

test("what has expired while its message is on its way stays away", withFake(async (fake) => {
  const { c, s } = await fake.online([state({ last: 5, delivered: 5, read: 5, ordinal: 5, readOrdinal: 5, version: 6 })]);
  const page = c.history(room());
  const r = await s.request();
  s.say({ expired: { conversation, version: 7, ranges: [{ from: 4, to: 4 }] } }); // after the server read the page
  s.reply(r, pageOf(1, 5, 5));
  assert.deepEqual((await page).items.map(show), ["1 m1", "2 m2", "3 m3", "4-4", "5 m5"]);
}));

test("what is hidden while changes are asked for is asked for again", withFake(async (fake) => {
  const store = new MemoryStore();
  const first = await fake.online([state()], { store });
  first.s.say(...[1, 2, 3].map((seq) => ({ message: message(seq) })));
  await until("there", () => first.c.conversation(room())!.unread === 3);
  await first.c.close();

  const c = await fake.open({ store });
  const s = await fake.accept();
  const read = { last: 3, ordinal: 3, read: 3, readOrdinal: 3, delivered: 3 };
  s.states = [state({ ...read, version: 9, amended: 9 })];
  s.welcome();
  const r = await s.request();
  s.reply(r, { amendments: { conversation, version: 9, from: 1, to: 2 } });
  const rest = await s.request();
  s.say({ state: state({ ...read, version: 10, amended: 10 }) }); // another device has deleted the first one for its user
  s.reply(rest, { amendments: { conversation, version: 10, from: 3, to: 3 } });
  const again = await s.request();
  assert.deepEqual([again.amendments!.from, again.amendments!.to], [1, 3]);
  s.reply(again, { amendments: { conversation, version: 10, from: 1, to: 3, hidden: [{ from: 1, to: 1 }] } });
  assert.deepEqual((await next(c, "amended")).items.map(show), ["1-1"]);
}));

test("what the user deletes for himself goes, and the list shows the one before", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  s.say(...[1, 2, 3].map((seq) => ({ message: message(seq) })));
  await until("there", () => c.conversation(room())!.unread === 3);
  await c.markRead(room());
  const gone = next(c, "amended");
  const done = c.deleteForMe(room(), [3, 2]);
  const r = await s.request();
  assert.ok(s.seen.some((q) => q.acknowledge?.marks.some((m) => m.read === 3)), "the server knows that they were read");
  assert.deepEqual([r.delete!.forEveryone, r.delete!.ranges], [false, [{ from: 2, to: 3 }]]);
  s.reply(r, { done: {} });
  await done;
  assert.deepEqual((await gone).items.map(show), ["2-3"]);
  assert.deepEqual(await held(c), ["1 m1", "2-3"]);
  await until("shown", () => c.conversation(room())!.preview?.seq === 1);
}));

test("what has expired goes, and what was unread of it counts no longer", withFake(async (fake) => {
  const { c, s } = await fake.online([state({ timer: 3600 })]);
  assert.equal(c.conversation(room())!.timer, 3600);
  s.say(...[1, 2, 3, 4].map((seq) => ({ message: message(seq) })));
  await until("there", () => c.conversation(room())!.unread === 4);
  const gone = next(c, "amended");
  s.auto.state = false;
  s.say({ expired: { conversation, version: 9, ranges: [{ from: 1, to: 2 }, { from: 4, to: 4 }] } });
  assert.deepEqual((await gone).items.map(show), ["1-2"]);
  const asked = await s.request();
  assert.ok(asked.state);
  s.reply(asked, { state: state({ last: 4, version: 9, ordinal: 4, gone: 3, amended: 9 }) });
  await until("counted", () => c.conversation(room())!.unread === 1);
  assert.deepEqual(await held(c), ["1-2", "3 m3", "4-4"]);
  await until("shown", () => c.conversation(room())!.preview?.seq === 3);
}));

test("mentions are counted until they are read, or deleted", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  const mentions = () => c.conversation(room())!.mentions;
  s.say(...[1, 2, 3, 4].map((seq) => ({ message: message(seq, seq === 2 ? {} : { mentions: ["bob", "ann"] }) })));
  await until("counted", () => mentions() === 3);
  s.say(amendment(4, 9, { deleted: true }));
  await until("deleted", () => mentions() === 2);
  await c.markRead(room(), 2);
  assert.equal(mentions(), 1);
  s.say({ state: state({ last: 4, version: 10, read: 2, ordinal: 4, readOrdinal: 2, gone: 1, mentions: 1, amended: 9 }) });
  await until("stated", () => c.conversation(room())!.version === 10);
  assert.deepEqual([mentions(), c.conversation(room())!.unread], [1, 1]);
}));

test("extras are sent, kept with the draft, and shown", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  const d = await c.send(room(), { kind: "image", data: new Uint8Array([1]) }, { replyTo: 4, forwarded: true, mentions: ["bob"], media: ["00ff"] });
  assert.deepEqual([d.replyTo, d.forwarded, d.mentions, d.media], [4, true, ["bob"], ["00ff"]]);
  const { send } = (await s.sends(1))[0]!;
  assert.deepEqual([send!.replyTo, send!.forwarded, send!.mentions, send!.media.map((m) => [...m])], [4, true, ["bob"], [[0, 255]]]);
  s.say({ message: message(5, { from: "ann", stream: send!.stream, number: 1, kind: wire.KIND_IMAGE, text: "", data: new Uint8Array([1]), replyTo: 4, media: [new Uint8Array([0, 255])], imported: 7_000_000 }) });
  await until("a message", () => c.drafts(room()).length === 0 || c.conversation(room())!.last === 5);
  const m = (await c.messages(room(), { from: 5 })).items[0] as Message;
  assert.deepEqual([m.replyTo, m.media, m.importedAt!.getTime(), m.forwarded, m.deleted], [4, ["00ff"], 7_000, false, false]);
}));

test("a tab that follows another leader is told that it may have missed changes", () => {
  const data = (amended: number) => {
    const v = new Conv({ ...blankRecord(room(), 1n), version: 1, last: 3, tail: 3, held: [[1, 3]], amended });
    return conversationData(v, "ann");
  };
  const mirror = new Mirror();
  assert.deepEqual(mirror.replace({ conversations: [data(5)] }).filter((e) => e.type === "amended"), []);
  assert.deepEqual(mirror.replace({ conversations: [data(5)] }).filter((e) => e.type === "amended"), []);
  assert.deepEqual(mirror.replace({ conversations: [data(6)] }).filter((e) => e.type === "amended"), [{ type: "amended", id: room(), items: [], again: { from: 1, to: 3 } }]);
});

// ---------------------------------------------------------------------------
// At random: a server that forgets to push, answers late, and is cut off.
// ---------------------------------------------------------------------------

interface Fact {
  readonly seq: number;
  readonly from: string;
  readonly mentions: string[];
  text: string;
  amended: number;
  editedAt: number;
  deleted: boolean;
  hidden: boolean;
  expired: boolean;
  readonly reactions: Map<string, string>;
}

/** What a server knows of one conversation, and a network that harms it. */
class Truth {
  readonly facts: Fact[] = [];
  version = 1;
  /** With which something was hidden, or has expired. */
  hid = 0;
  read = 0;
  delivered = 0;
  s: FakeConnection | undefined;
  pushes = 0;

  constructor(readonly random: (n: number) => number) {}

  push(m: Init<wire.ServerMessage>, lossy = true): void {
    this.pushes++;
    if (this.s && !(lossy && this.random(8) === 0)) this.s.say(m);
  }

  state(): Init<wire.State> {
    const counts = (f: Fact) => f.seq > this.read && f.from !== "ann";
    const own = (to: number) => this.facts.filter((f) => f.from === "ann" && f.seq <= to).length;
    const last = this.facts.length;
    return state({
      last, version: this.version, read: this.read, delivered: this.delivered, ordinal: last, readOrdinal: this.read, own: own(last), ownAtRead: own(this.read),
      gone: this.facts.filter((f) => counts(f) && (f.deleted || f.expired)).length,
      mentions: this.facts.filter((f) => f.seq > this.read && !f.deleted && !f.expired && f.from !== "ann" && f.mentions.includes("ann")).length,
      amended: Math.max(this.hid, ...this.facts.map((f) => f.amended)),
    });
  }

  reactions(f: Fact, reader?: string): Init<wire.Reaction>[] {
    const emojis = [...new Set(f.reactions.values())];
    return emojis.map((emoji) => {
      const users = [...f.reactions].filter(([, e]) => e === emoji).map(([u]) => u);
      return { emoji, count: users.length, mine: reader !== undefined && users.includes(reader), users };
    });
  }

  act(): void {
    const f = this.facts[this.random(this.facts.length)];
    const what = this.random(10);
    if (what < 3 || !f) return this.send();
    if (what === 3) return this.random(2) === 0 ? this.hide(f) : this.expire(f);
    if (f.deleted || f.expired) return;
    f.amended = ++this.version;
    const by = ["ann", "bob", "cem"][this.random(3)]!;
    const more: Init<wire.Amendment> = { by };
    if (what < 6) {
      Object.assign(f, { text: `t${this.version}`, editedAt: this.version * 1_000 });
      Object.assign(more, { by: f.from, body: { text: f.text } });
    } else if (what === 6) {
      Object.assign(f, { deleted: true, text: "", editedAt: 0 });
      f.reactions.clear();
    } else {
      const emoji = ["", "a", "b"][this.random(3)]!;
      if (emoji) f.reactions.set(by, emoji);
      else f.reactions.delete(by);
      Object.assign(more, { emoji });
    }
    this.push(amendment(f.seq, f.amended, { deleted: f.deleted, editedAt: f.editedAt, reactions: this.reactions(f), ...more }));
  }

  send(): void {
    const seq = this.facts.length + 1;
    const mentions = this.random(3) === 0 ? ["ann"] : [];
    this.facts.push({ seq, from: this.random(3) === 0 ? "ann" : "bob", mentions, text: `m${seq}`, amended: 0, editedAt: 0, deleted: false, hidden: false, expired: false, reactions: new Map() });
    this.version++;
    this.push({ message: { ...this.message(this.facts.at(-1)!), version: this.version } });
  }

  /** Another device of the user's deletes something for him alone. */
  hide(f: Fact): void {
    if (f.seq > this.read) return;
    f.hidden = true;
    this.hid = ++this.version;
    this.push({ state: this.state() });
  }

  expire(f: Fact): void {
    if (f.expired) return;
    f.hidden = f.expired = true;
    this.hid = ++this.version;
    this.push({ expired: { conversation, version: this.version, ranges: [{ from: f.seq, to: f.seq }] } });
  }

  message(f: Fact): Init<wire.Message> {
    const { seq, from, text, amended, editedAt, deleted } = f;
    return message(seq, { from, text, amended, editedAt, deleted, mentions: deleted ? [] : f.mentions, reactions: this.reactions(f, "ann") });
  }

  /** The answer as of now; it may leave later. */
  answer(r: wire.Request): Init<wire.ServerMessage> {
    const last = this.facts.length;
    if (r.sync) return this.s!.page([this.state()]);
    if (r.state) return { state: this.state() };
    if (r.acknowledge) {
      const { read = 0, delivered = 0 } = r.acknowledge.marks[0] ?? {};
      this.delivered = Math.max(this.delivered, delivered);
      if (read > this.read) {
        this.read = read;
        this.version++;
        this.push({ state: this.state() });
      }
      return { done: {} };
    }
    if (r.history) {
      const h = r.history;
      const to = Math.min(h.to || last, last);
      const from = h.backward ? Math.max(h.from, 1, to - Math.min(h.limit, 7) + 1) : Math.max(h.from, 1);
      const end = h.backward ? to : Math.min(to, from + 6);
      const items = this.facts.slice(from - 1, end).map((f) => (f.hidden ? { withheld: { from: f.seq, to: f.seq, reason: f.expired ? wire.EXPIRED : wire.HIDDEN } } : { message: this.message(f) }));
      return { page: { conversation, last, version: this.version, from, to: end, items } };
    }
    if (r.amendments) {
      const { from, since } = r.amendments;
      const to = Math.min(r.amendments.to, last, from + 5);
      const all = this.facts.slice(from - 1, to);
      return {
        amendments: {
          conversation, version: this.version, from, to, hidden: all.filter((f) => f.hidden).map((f) => ({ from: f.seq, to: f.seq })),
          amendments: all.filter((f) => f.amended > since).map((f) => ({
            seq: f.seq, version: f.amended, deleted: f.deleted, editedAt: f.editedAt, reactions: this.reactions(f, "ann"), ...(f.editedAt > 0 && { body: { text: f.text } }),
          })),
        },
      };
    }
    return { done: {} };
  }

  /** Answers a connection of the client whose device has a name, until it ends. */
  async serve(fake: Fake, name: string): Promise<void> {
    const s = await fake.accept();
    if (s.url.searchParams.get("name") !== name) return this.serve(fake, name); // of the last client, which came back while it was closed
    Object.assign(s.auto, { sync: false, acknowledge: false, state: false, members: false, previews: false });
    s.welcome();
    this.s = s;
    this.pushes = 0;
    void (async () => {
      while (!s.closed) {
        const r = await s.request(50).catch(() => undefined);
        if (!r || this.s !== s) continue;
        const m = this.answer(r);
        setTimeout(() => s.closed || s.reply(r, m), this.random(3) * this.random(6));
      }
    })();
  }

  cut(): void {
    this.s?.cut();
    this.s = undefined;
  }

  /** What the user has read, what not, and how much of that mentions him. */
  get counts(): unknown[] {
    const { read, gone, mentions, ordinal, own, ownAtRead } = this.state();
    return [read, ordinal! - read! - (own! - ownAtRead!) - gone!, mentions];
  }

  get expected(): string[] {
    return this.facts.filter((f) => !f.hidden).map((f) => show({
      type: "message", seq: f.seq, deleted: f.deleted, text: f.text, editedAt: f.editedAt > 0 ? new Date() : undefined,
      reactions: this.reactions(f, "ann"),
    } as unknown as Message));
  }
}

/** What an app shows that draws what the device holds, and then follows the events alone. */
async function follow(c: Client): Promise<Map<number, string>> {
  const shown = new Map<number, string>();
  const take = (items: readonly Item[]) => {
    for (const i of items) {
      if (i.type === "message") shown.set(i.seq, show(i));
      else for (let seq = i.from; seq <= i.to; seq++) shown.delete(seq);
    }
  };
  if (c.conversation(room())) {
    const { items, holes } = await c.messages(room());
    take(items.filter((i) => (i.type === "message" ? i.seq : i.from) < (holes[0]?.from ?? Infinity)));
  }
  c.on("messages", (e) => {
    assert.ok(!e.items.some((i) => i.type === "message" && shown.has(i.seq)), "told twice");
    take(e.items);
  });
  c.on("amended", (e) => take(e.items));
  return shown;
}

async function atRandom(fake: Fake, seed: number): Promise<void> {
  let x = seed * 7_919;
  const random = (n: number) => {
    x = (x + 0x6d2b79f5) | 0;
    let t = Math.imul(x ^ (x >>> 15), 1 | x);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) % n;
  };
  const truth = new Truth(random);
  const store = new MemoryStore();
  let name = "first";
  let c = await fake.open({ store, device: { name } });
  let shown = await follow(c);
  await truth.serve(fake, name);
  for (let step = 0; step < 80; step++) {
    truth.act();
    const what = random(30);
    if (what < 10) await sleep(random(4));
    if (what === 10) truth.s!.say({ check: { pushes: truth.pushes } });
    if (what === 11 && c.conversation(room())) await c.markRead(room(), random(truth.facts.length) + 1);
    if (what > 12) continue;
    if (what === 12) {
      truth.cut();
      if (random(2) === 0) {
        await c.close();
        name = `step ${step}`;
        c = await fake.open({ store, device: { name } });
        shown = await follow(c);
      }
      await truth.serve(fake, name);
    }
  }
  const heartbeat = setInterval(() => truth.s!.say({ check: { pushes: truth.pushes } }), 100);
  const drawn = () => [...shown].sort(([a], [b]) => a - b).map(([, text]) => text);
  const counts = () => {
    const v = c.conversation(room());
    return [v?.read, v?.unread, v?.mentions];
  };
  await until("the end", async () => {
    if (truth.s!.closed) await truth.serve(fake, name); // after a long stall, the client gives a connection up
    return isSame(drawn(), truth.expected) && isSame(counts(), truth.counts);
  }).catch(() => {});
  clearInterval(heartbeat);
  assert.deepEqual(drawn(), truth.expected, `seed ${seed}`);
  assert.deepEqual(counts(), truth.counts, `seed ${seed}`);
  assert.deepEqual((await held(c)).filter((t) => !/^\d+-\d+$/.test(t)), truth.expected, `seed ${seed}`);
}

test("an expiry that overtakes the state which was asked for is counted", withFake(async (fake) => {
  const at = (version: number, gone: number) => state({ last: 3, ordinal: 3, version, amended: version, gone });
  const { c, s } = await fake.online([at(3, 0)]);
  s.auto.state = false;
  const expire = (seq: number) => s.say({ expired: { conversation, version: 3 + seq, ranges: [{ from: seq, to: seq }] } });
  const asked = async () => {
    for (;;) {
      const r = await s.request();
      if (r.state) return r;
    }
  };
  expire(1);
  const first = await asked();
  expire(2);
  s.reply(first, { state: at(4, 1) });
  s.reply(await asked(), { state: at(5, 2) });
  await until("one unread message", () => c.conversation(room())?.unread === 1);
}));

const isSame = (a: readonly unknown[], b: readonly unknown[]): boolean => a.join() === b.join();

test("whatever is lost or late, the device ends with what the server has", async (t) => {
  strictTest();
  for (let seed = 1; seed <= 20; seed++) await t.test(`seed ${seed}`, withFake((fake) => atRandom(fake, seed)));
});
