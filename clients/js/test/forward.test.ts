// Forwarding between plain and encrypted conversations, against a real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Message } from "../src/index.js";
import { Device, messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
let ann: Device, bob: Device;
before(async () => {
  parley = await Parley.start();
  [ann, bob] = [await new Device(parley, "ann").online(), await new Device(parley, "bob").online()];
});
after(() => parley.stop());

const photo = new Uint8Array(Buffer.from("\x89PNG\r\n\x1a\nthe lake", "latin1"));
const data = new TextEncoder().encode(
  JSON.stringify({ caption: "At the lake", files: [{ kind: "image", type: "image/png", size: photo.length }] }),
);

async function newest(d: Device, id: string, count: number): Promise<Message> {
  await eventually(async () => (await messages(d.c, id)).length, count);
  return (await messages(d.c, id)).at(-1)!;
}

for (const [source, target] of [
  [false, false],
  [false, true],
  [true, false],
  [true, true],
] as const) {
  const name = (encrypted: boolean) => (encrypted ? "an encrypted" : "a plain");
  test(`a photo is forwarded from ${name(source)} to ${name(target)} conversation`, async () => {
    const from = (await ann.c.createGroup("from", [], { encrypted: source })).id;
    const to = (await ann.c.createGroup("to", [bob.user], { encrypted: target })).id;
    await ann.say(from, "first");
    const media = [await ann.c.upload(from, photo, { type: "image/png" })];
    await ann.c.send(
      from,
      { kind: "image", data },
      { media, replyTo: (await newest(ann, from, 1)).seq, mentions: [ann.user], metadata: { a: 1 } },
    );
    const original = await newest(ann, from, 2);

    ann.requests.length = 0;
    await ann.c.forward(from, original.seq, to);
    const copy = await newest(bob, to, 1);
    assert.deepEqual([copy.kind, copy.data, copy.forwarded], ["image", data, true]);
    assert.deepEqual([copy.replyTo, copy.mentions, copy.metadata], [undefined, [], undefined]);
    assert.equal(ann.requests.filter((q) => q.forwardFile).length, source || target ? 0 : 1);
    const uploads = ann.requests.flatMap((q) => q.upload?.type ?? []);
    assert.deepEqual(uploads, target ? ["application/octet-stream"] : source ? ["image/png"] : []);

    await ann.c.deleteForEveryone(from, [original.seq]);
    const url = await bob.c.url(to, copy.media[0]!);
    assert.equal(url.startsWith("blob:"), target);
    assert.deepEqual(new Uint8Array(await (await fetch(url)).arrayBuffer()), photo);
    await eventually(async () => (await newest(ann, from, 2)).deleted, true);
    await assert.rejects(ann.c.forward(from, original.seq, to), { code: "unknown" });
  });
}

test("a streamed reply is found and forwarded only once it is finished", async () => {
  const { id } = await ann.c.createGroup("g", [bob.user]);
  const reply = ann.c.streamReply(id);
  reply.append("half");
  const seq = await reply.seq;
  await newest(bob, id, 1);
  bob.c.watch([id]);
  await eventually(async () => (await newest(bob, id, 1)).text, "half");
  const hits = async () => (await bob.c.search("half", { deviceOnly: true })).hits.length;
  assert.equal(await hits(), 0);
  await assert.rejects(bob.c.forward(id, seq, id), { code: "bad_request" });
  await reply.finish();
  await eventually(hits, 1);
  assert.equal((await bob.c.forward(id, seq, id)).text, "half");
});

test("a text is forwarded as edited, also offline; what is not a user's message is not", async () => {
  const [from, to] = [(await ann.c.createGroup("from", [])).id, (await ann.c.createGroup("to", [bob.user])).id];
  await ann.say(from, "helo");
  await ann.c.edit(from, 2, "hello");
  await eventually(async () => (await newest(ann, from, 1)).text, "hello");
  await assert.rejects(ann.c.forward(from, 1, to), { code: "bad_request" });
  for (const seq of [0, 3, 1.5, NaN]) await assert.rejects(ann.c.forward(from, seq, to), { code: "unknown" }, String(seq));

  await parley.end("SIGTERM");
  await until("offline", () => ann.c.connection.status !== "online");
  assert.equal((await ann.c.forward(from, 2, to)).status, "queued");
  await parley.run();
  for (const d of [ann, bob]) d.c.reconnect();
  const copy = await newest(bob, to, 1);
  assert.deepEqual([copy.text, copy.forwarded], ["hello", true]);
});
