// What the SDK does by itself, against a scripted server: checks of polls and links, expiry, the order of sends, and photos.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { linkPreviewOf, MemoryStore, type Client } from "../src/index.js";
import { removePosition } from "../src/photo-position.js";
import * as wire from "../src/wire/schema.js";
import { message, refuse, room, state, textsOf, withFake } from "./fake.js";
import { exif, jpeg, latitude } from "./photo.js";
import { eventually, until } from "./wait.js";

const id = room();
const features = ["cards", "pins", "polls", "threads"];
const held = async (c: Client) => (await c.messages(id)).items.flatMap((m) => (m.type === "message" ? m.seq : []));

test(
  "invalid polls, votes and replies are not queued",
  withFake(async (fake) => {
    const { c } = await fake.online([state()], {}, { features });
    const polls = [
      c.sendPoll(id, "?", [..."abcdefghijklm"]),
      c.sendPoll(id, "?", ["a"]),
      c.sendPoll(id, " ", ["a", "b"]),
      c.sendPoll(id, "?", ["a", " \u200b"]),
      c.sendPoll(id, "?", ["a", "a "]),
      c.sendPoll(id, "", ["a", "b"]),
      c.sendPoll(id, "?", ["a", "b".repeat(101)]),
      c.sendPoll(id, "?", ["a", "b"], { maxChoices: 3 }),
      c.sendPoll(id, "?", ["a", "b"], { closes: new Date(NaN) }),
    ];
    await Promise.all(polls.map((call) => assert.rejects(call, { code: "bad_card" })));
    const others = [c.vote(id, 1, [32]), c.vote(id, 1, [0.5]), c.send(id, "a", { threadOnly: true }), c.send(id, "a", { thread: NaN })];
    await Promise.all(others.map((call) => assert.rejects(call, { code: "bad_request" })));
    assert.deepEqual(c.drafts(id), []);
    const { poll } = await c.sendPoll(id, "\u202e?", ["🍕".repeat(100), "b"]);
    assert.equal(poll?.question, "?");
  }),
);

test("a preview needs its whole link, outside code", () => {
  const json = readFileSync(`${process.env.PARLEY_JS}../../internal/base/text/textlink/testdata/link-vectors.json`, "utf8");
  for (const { url, ...texts } of JSON.parse(json) as { url: string; with: string[]; without: string[] }[]) {
    const hasPreview = (text: string) => linkPreviewOf({ type: "link", url }, text.replaceAll("URL", url));
    assert.deepEqual([...texts.with, ...texts.without].filter(hasPreview), texts.with);
  }
});

test("a link's preview has a host in ASCII, plain text and a JPEG", () => {
  const preview = (url: string, more = {}) => linkPreviewOf({ type: "link", url, ...more }, `see ${url}`);
  for (const url of ["https://аpple.com/a", "http://BÜCHER.example:80", "https://例え。jp?q", "https://[::1]/"]) {
    assert.equal(preview(url)?.host, new URL(url).hostname);
  }
  for (const url of [
    "javascript:alert(1)",
    "https://a.example@b.example",
    "https://a.example\\.b.example",
    "https://a.example／b.example",
  ]) {
    assert.equal(preview(url), undefined, url);
  }
  const url = "https://a.example";
  assert.deepEqual(preview(url, { title: "a\u202e\nb", description: {}, image: "https://b.example" }), {
    url,
    host: "a.example",
    title: "a b",
    description: "",
  });
  assert.equal(linkPreviewOf({ type: "link", url }, "another text"), undefined);
});

test(
  "the app's function previews a link, but by default only in a conversation that is known to be plain",
  withFake(async (fake) => {
    const fetched: string[] = [];
    async function fetchLink(url: string) {
      fetched.push(url);
      if (url.endsWith("broken")) throw new Error("not found");
      return { title: "x".repeat(300) };
    }
    const { c } = await fake.online([state(), state({ n: 2, encryptedSince: 1 })], { fetchLink }, { features });
    const url = "https://a.example/";
    assert.deepEqual([await c.previewLink(room(2), url), await c.previewLink(room(3), url), fetched], [undefined, undefined, []]);
    assert.ok(await c.previewLink(room(2), url, { evenIfEncrypted: true }));
    assert.equal(await c.previewLink(id, url + "broken"), undefined);
    const draft = await c.send(id, url, { card: (await c.previewLink(id, url))! });
    assert.equal(draft.link?.title, "x".repeat(200));
  }),
);

test(
  "messages keep the order of the calls after a forward or a reply, also if one fails",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state()], {}, { features });
    s.say({ message: message(1) });
    await eventually(() => held(c), [1]);
    await Promise.allSettled([
      c.forward(id, 1, id),
      c.send(id, "a"),
      c.forward(id, 9, id),
      c.send(id, "b", { thread: 1 }),
      c.send(id, "c"),
    ]);
    assert.deepEqual(textsOf(await s.sends(4)), ["1 m1", "2 a", "3 b", "4 c"]);
  }),
);

test(
  "a thread's mark survives a restart and a refusal",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const states = [state({ last: 2, delivered: 2, threads: [{ root: 1, first: 2, last: 2, unread: 1 }] })];
    const { c, s } = await fake.online(states, { store }, { features });
    s.cut();
    await fake.accept();
    await c.markThreadRead(id, 1);
    await c.close();
    const next = await fake.open({ store });
    assert.equal(next.conversation(id)!.unreadThreads, undefined);
    const server = await fake.accept();
    server.states = states;
    server.auto.acknowledge = false;
    server.welcome({ features });
    for (const answer of [refuse(1001), { done: {} }]) {
      const request = await server.request();
      assert.deepEqual(
        request.acknowledge?.marks.map(({ thread, read }) => [thread, read]),
        [[1, 2]],
      );
      server.reply(request, answer);
    }
  }),
);

test(
  "plain messages expire offline, and come back if the server still has them",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const states = [state(), state({ n: 2, timer: 3600 })];
    const { c, s } = await fake.online(states, { store });
    const timer = (seq: number, seconds: number) =>
      message(seq, { kind: wire.KIND_SYSTEM, event: { type: wire.EVENT_TIMER, timer: seconds } });
    // All but the fifth are from 1970.
    const all = [message(1), timer(2, 3600), message(3), message(4), message(5, { at: Date.now() * 1000 }), timer(6, 0), message(7)];
    s.say(...[message(1, { n: 2 }), ...all].map((m) => ({ message: m })));
    await eventually(() => held(c), [1, 2, 3, 4, 5, 6, 7]);
    await c.close();
    const next = await fake.open({ store });
    await eventually(() => held(next), [1, 2, 5, 6, 7]);
    await until("the preview is gone", () => !next.conversation(room(2))!.preview);
    assert.deepEqual(await store.messages(room(2), 1, 1, 1), []);
    const server = await fake.accept();
    server.states = [state()];
    server.welcome();
    const items = [{ withheld: { from: 3, to: 3, reason: wire.EXPIRED } }, { message: message(4) }];
    server.reply(await server.request(), { page: { from: 3, to: 4, last: 7, items } });
    await eventually(() => held(next), [1, 2, 4, 5, 6, 7]);
  }),
);

test(
  "a message that a wrong clock has removed also comes back from a restored server",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state({ timer: 3600 })]);
    const items = [{ message: message(1) }, { message: message(2, { at: Date.now() * 1000 }) }];
    s.say(...items);
    await eventually(() => held(c), [1, 2]);
    s.cut();
    await eventually(() => held(c), [2]);
    const server = await fake.accept();
    server.states = [state({ timer: 3600, last: 2, delivered: 2 })];
    server.welcome({ incarnation: 2n });
    server.reply(await server.request(), { page: { from: 1, to: 2, last: 2, items } });
    await eventually(() => held(c), [1, 2]);
  }),
);

test(
  "sendFile removes a photo's position, but leaves a document and the app's bytes alone",
  withFake(async (fake) => {
    const c = await fake.open();
    for (const [details, kept] of [
      [{}, false],
      [{ name: "lake.mov" }, false],
      [{ name: "lake.DNG" }, false],
      [{ kind: "document" }, true],
    ] as const) {
      const { attachments } = await c.sendFile(id, jpeg, { name: "lake.jpg", ...details });
      const copy = Buffer.from(await (await fetch(await c.url(id, attachments![0]!.media))).arrayBuffer());
      assert.deepEqual([copy.includes(latitude), copy.length], [kept, jpeg.length]);
    }
  }),
);

test("only the position is removed from Exif and XMP, and a PNG stays valid", () => {
  const xmp = Buffer.from('<a exif:GPSLatitude="48,8N" b="1"><exif:GPSLongitude>11,3E</exif:GPSLongitude></a>');
  assert.ok(removePosition(xmp));
  assert.equal(xmp.toString().replace(/ +/g, " "), '<a b="1"> </a>');
  const png = Buffer.concat([
    Buffer.from("\x89PNG\r\n\x1a\n\0\0\0", "latin1"),
    Buffer.of(exif.length),
    Buffer.from("eXIf"),
    exif,
    Buffer.alloc(4),
  ]);
  assert.ok(removePosition(png));
  assert.deepEqual(png.subarray(16, -4), Buffer.from(exif).fill(0, 38));
  assert.equal(png.readUInt32BE(png.length - 4), crc32(png.subarray(12, -4)));
  for (let size = 0; size < jpeg.length; size++) assert.doesNotThrow(() => removePosition(Buffer.from(jpeg.subarray(0, size))));
});

test(
  "retrying a failed reply in a thread repeats the last question there",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state()], {}, { features });
    const own = { from: "ann" };
    const reply = { thread: 1, threadOnly: true, replyTo: 1 };
    const all = [message(1, own), message(2, { ...own, ...reply }), message(3, own), message(4, { ...reply, failed: true })];
    s.say(...all.map((m) => ({ message: m })));
    await eventually(() => held(c), [1, 2, 3, 4]);
    const { text, thread, threadOnly } = await c.retryReply(id, 4);
    assert.deepEqual([text, thread, threadOnly], ["m2", 1, true]);
  }),
);
