// IDs, metadata, idempotency keys, extreme values and erased users, against a scripted server.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore, messageIdOf, type Metadata } from "../src/index.js";
import { noChanges } from "../src/store.js";
import { fromHex, toHex } from "../src/wire/bytes.js";
import { decode } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { message, next, refuse, room, sent, state, withFake } from "./fake.js";
import { until } from "./wait.js";

const uuid = "3f2b8c1e-5a47-4d09-9b6e-0123456789ab";
const plain = uuid.replaceAll("-", "");
const dump = (value: unknown) => JSON.stringify(value, (_, v: unknown) => (typeof v === "bigint" ? 0 : v));

await test("message IDs match the server's test vectors", () => {
  assert.equal(messageIdOf(plain, 1), "3f2b8c1e-5a47-8d09-9b6e-0123456789aa");
  assert.equal(messageIdOf(uuid, 256), "3f2b8c1e-5a47-8d09-9b6e-0123456788ab");
  assert.equal(messageIdOf(uuid, 2 ** 40 - 1), "3f2b8c1e-5a47-8d09-9b6e-01dcba987654");
});

await test(
  "IDs are accepted as UUIDs and in upper case",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state({ conversation: fromHex(plain) })]);
    const id = uuid.toUpperCase();
    assert.equal(c.conversation(id)?.id, plain);
    assert.equal((await c.send(id, "hi", { media: [id] })).conversation, plain);
    assert.deepEqual(
      c.drafts(id).map((d) => d.media),
      [[plain]],
    );
    s.reply(await s.request(), sent(1));
    await until("sent", () => c.drafts(id).length === 0);
    for (const { items } of [await c.history(id), await c.messages(id)]) {
      assert.deepEqual(
        items.map((m) => m.type === "message" && m.messageId),
        [messageIdOf(plain, 1)],
      );
    }
    await c.markRead(id);
    assert.equal(c.conversation(id)!.read, 1);
    c.watch([id]);
    c.typing(id, true);
    await until("watched", () => s.seen.some((r) => r.watch));
    assert.deepEqual(s.seen.find((r) => r.watch)!.watch!.conversations.map(toHex), [plain]);
    assert.equal(toHex((await s.request()).typing!.conversation), plain);

    const calls = [
      () => c.edit(id, 1, "x"),
      () => c.edits(id, 1),
      () => c.deleteForEveryone(id, [1]),
      () => c.deleteForMe(id, [1]),
      () => c.react(id, 1, "x"),
      () => c.report(id, [1], "x"),
      () => c.upload(id, new Uint8Array(1)),
      () => c.url(id, id),
      () => c.mute(id, null),
      () => c.markUnread(id, false),
      () => c.archive(id, true),
      () => c.pin(id, true),
      () => c.rename(id, "x"),
      () => c.description(id),
      () => c.describe(id, {}),
      () => c.govern(id, {}),
      () => c.setTimer(id, 0),
      () => c.addMembers(id, ["x"]),
      () => c.removeMembers(id, ["x"]),
      () => c.leave(id),
      () => c.setRole(id, "x", "admin"),
      () => c.members(id),
      () => c.invite(id),
      () => c.invitations(id),
    ];
    s.auto.state = s.auto.members = false;
    for (const call of calls) {
      const refused = assert.rejects(call(), { code: "not_member" }, String(call));
      const r = await s.request();
      const body = Object.values(r).find((v) => typeof v === "object") as { conversation: Uint8Array };
      assert.equal(toHex(body.conversation), plain, String(call));
      s.reply(r, refuse(2001));
      await refused;
    }
  }),
);

await test(
  "metadata survives in the outbox and the store, and goes with a deleted message",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const metadata = { order: 17, tags: ["é"] };
    const first = await fake.online([state({ metadata: '{"item":"lamp"}', externalId: "order-17" })], { store });
    assert.deepEqual((await first.c.send(room(), "hi", { metadata })).metadata, metadata);
    first.s.close(4202); // stops the client before the send is answered
    await until("stopped", () => first.c.connection.status === "stopped");

    const c = await fake.open({ store });
    assert.deepEqual(c.drafts(room())[0]!.metadata, metadata);
    assert.deepEqual((await c.findConversation("order-17"))?.metadata, { item: "lamp" });
    const s = await fake.accept();
    s.states = [state()];
    s.welcome();
    const r = await s.request();
    assert.deepEqual(JSON.parse(r.send!.metadata), metadata);
    s.reply(r, sent(1));
    s.say({ message: message(2, { metadata: '{"from":"bob"}' }) }, { message: message(3) });
    await until("received", () => c.conversation(room())!.last === 3);
    assert.deepEqual(
      (await c.history(room())).items.map((m) => m.type === "message" && m.metadata),
      [metadata, { from: "bob" }, undefined],
    );

    const amended = next(c, "amended");
    s.say({ amendment: { conversation: fromHex(room()), seq: 1, version: 9, deleted: true } });
    await amended;
    assert.doesNotMatch(dump([await store.load(), await store.messages(room(), 1, 3, 3)]), /tags/);
  }),
);

await test(
  "invalid metadata is refused before it is queued",
  withFake(async (fake) => {
    const { c } = await fake.online([state()]);
    for (const bad of [[1], "text", { n: 1n }, new Date()]) {
      await assert.rejects(c.send(room(), "x", { metadata: bad as unknown as Metadata }), { code: "bad_request", message: /metadata/ });
    }
    await assert.rejects(c.send(room(), "x", { metadata: { a: "x".repeat(2041) } }), {
      code: "too_large",
      message: /metadata is 2049 bytes/,
    });
    assert.deepEqual(c.drafts(room()), []);
    await c.send(room(), "x", { metadata: { a: "x".repeat(2040) } });
    assert.deepEqual((await c.send(room(), "x", { metadata: { a: "\ud83d \\ud83d 👋" } })).metadata, { a: "\ufffd \\ud83d 👋" });
  }),
);

await test(
  "a create is retried with the same key",
  withFake(async (fake) => {
    const { c, s } = await fake.online();
    const group = c.createGroup("team", ["bob"]);
    const { key } = (await s.request()).create!;
    assert.notEqual(key, "");
    s.cut();
    const s2 = await fake.accept();
    s2.welcome();
    const again = await s2.request();
    assert.equal(again.create!.key, key);
    s2.reply(again, { state: state() });
    assert.equal((await group).id, room());
  }),
);

await test(
  "a send with a known key is the same draft",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state(), state({ n: 2 })]);
    const draft = await c.send(room(), "once", { key: "k" });
    s.reply(await s.request(), sent(1));
    await until("sent", () => c.drafts(room()).length === 0);
    const again = await c.send(room(), "once", { key: "k" });
    assert.deepEqual([again.id, again.status, again.seq], [draft.id, "sent", 1]);
    await c.send(room(2), "elsewhere", { key: "k" });
    assert.equal((await s.request()).send!.text, "elsewhere");
  }),
);

for (const subprotocol of ["proto", "json"] as const) {
  await test(
    `${subprotocol}: values that the server cannot decode never reach it`,
    withFake(async (fake) => {
      const { c, s } = await fake.online([state()], { subprotocol, device: { name: "ก\n".repeat(100) } });
      assert.equal(s.url.searchParams.get("name"), "ก ".repeat(16));
      const direct = assert.rejects(c.createDirect("\ufeffbo\ud83d"), { code: "not_member" });
      const r = await s.request();
      assert.equal(r.create!.peer, "\ufeffbo\ufffd");
      s.reply(r, refuse(2001));
      await direct;
      await assert.rejects(c.setTimer(room(), -1), { code: "bad_request", message: /timer is out of range: -1/ });
      await assert.rejects(c.setTimer(room(), 2 ** 32), { code: "bad_request" });
      await assert.rejects(c.edits(room(), Infinity), { code: "bad_request" });
      await assert.rejects(c.mute(room(), new Date(NaN)), { code: "bad_request", message: /muteUntil/ });
      await c.send(room(), "bad", { replyTo: -1 });
      await c.send(room(), "good");
      await until("failed", () => c.drafts(room())[0]!.error?.code === "bad_request");
      assert.equal((await s.request()).send!.text, "good");
      assert.equal(fake.connections, 1);
    }),
  );
}

await test(
  "a mute until 2^63-1 is a date in the year 9999",
  withFake(async (fake) => {
    const [largest] = decode("ServerMessage", new Uint8Array([10, 0x08, ...Array<number>(8).fill(0xff), 0x7f]));
    assert.equal(largest!.replyTo, 2 ** 63, "the largest varint of nine bytes is positive");
    const { c, s } = await fake.online([state()], { subprotocol: "json" });
    const changed = next(c, "conversation");
    s.ws.send(
      JSON.stringify({
        state: { conversation: Buffer.from(room(), "hex").toString("base64"), version: "2", mutedUntil: "9223372036854775807" },
      }),
    );
    await changed;
    assert.equal(c.conversation(room())!.mutedUntil!.toISOString(), "9999-12-31T23:59:59.999Z");
  }),
);

await test(
  "an erased peer's name and picture leave the device",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const bob = { user: "bob", name: "Robert", picture: "https://example.com/robert.png", role: wire.ROLE_MEMBER };
    const dora = { user: "dora", name: "Dorothea", role: wire.ROLE_MEMBER };
    const { c, s } = await fake.online([state({ peer: bob }), state({ n: 2, kind: wire.CONVERSATION_GROUP, peer: undefined })], { store });
    s.auto.members = false;
    const members = c.members(room(2));
    s.reply(await s.request(), { members: { members: [bob, dora] } });
    await members;
    const reactions = [{ emoji: "👍", count: 1, users: ["bob"] }];
    s.say({ message: message(1) }, { message: message(1, { n: 2, from: "dora", mentions: ["bob"], reactions }) });
    s.say({ message: message(2, { n: 2, at: 9e9 }) }); // from a new user with the same ID
    await until("stored", () => c.conversation(room(2))!.last === 2);

    const [profile, amended] = [next(c, "profile"), next(c, "amended")];
    s.say({ state: state({ version: 3, peer: { role: wire.ROLE_MEMBER } }) }, { state: state({ version: 2, peer: bob }) });
    assert.deepEqual((await profile).profile, { user: "bob", name: "", picture: "" });
    assert.deepEqual(
      c.conversation(room())!.members!.map((m) => m.user),
      [""],
    );
    assert.equal(c.conversation(room())!.peer!.user, "");
    assert.doesNotMatch(dump(await store.load()), /robert/i);
    assert.deepEqual((await amended).again, { from: 1, to: 1 });
    assert.doesNotMatch(
      dump([c.conversation(room()), await store.messages(room(), 1, 1, 1), await store.messages(room(2), 1, 1, 1)]),
      /bob/,
    );
    assert.equal((await store.messages(room(2), 2, 2, 1))[0]!.from, "bob");

    // Dora has no direct conversation: the device learns only that she is no longer a member.
    s.reply(await s.request(), { members: {} });
    await until("members", () => c.conversation(room(2))!.members!.length === 0);
    assert.doesNotMatch(dump(await store.load()), /Dorothea/);
  }),
);

await test(
  "a store of the first release is synced in full, to get its metadata",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const cursorOfNextSync = async () => {
      const { c, s } = await fake.online([state({ metadata: '{"a":1}' })], { store });
      assert.deepEqual(c.conversation(room())!.metadata, { a: 1 });
      await c.close();
      return s.seen.find((r) => r.sync)!.sync!.cursor.length;
    };
    assert.deepEqual([await cursorOfNextSync(), await cursorOfNextSync()], [0, 1]);
    const { conversations } = await store.load();
    delete conversations[0]!.metadata;
    await store.apply({ ...noChanges(), conversations });
    assert.equal(await cursorOfNextSync(), 0);
  }),
);
