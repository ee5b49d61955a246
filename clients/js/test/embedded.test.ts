// dist/parley-core.js in a bare context, against the real server.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test, type TestContext } from "node:test";
import type { Draft, Message, Page } from "../src/api.js";
import type {
  CallError,
  Conversation,
  ConversationChanges,
  Event,
  FileProgress,
  LinkCard,
  SearchResult,
} from "../src/embedded/native-types.js";
import { dateFields, jsonFields } from "../src/embedded/values.js";
import type { Account } from "../src/encryption-api.js";
import type { LocalFile, PushNotification } from "../src/host/host.js";
import type { TimelineState } from "../src/timeline-api.js";
import { checkOutput, loadModel, type Model } from "./model.js";
import { Parley } from "./parley.js";
import { ReferenceHost, type Pending } from "./reference-host.js";
import { until } from "./wait.js";

let server: Parley;
let model: Model;
let directories = 0;
const tokens = new Map<string, string>();
/** The proxy of the server's link fetcher, which therefore connects to nothing else. */
const site = createServer((_, response) => response.setHeader("Content-Type", "text/html; charset=utf-8").end("<title>Menü</title>"));
before(async () => {
  await once(site.listen(0, "127.0.0.1").unref(), "listening");
  const proxy = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
  [server, model] = await Promise.all([Parley.start("--link-previews", "--link-proxy", proxy), loadModel()]);
});
after(() => server.stop());

type Kind = Parameters<typeof ReferenceHost.create>[1];
const newPath = () => `${server.dir}/phone-${++directories}`;

async function engine(t: TestContext, user: string, kind?: Kind): Promise<ReferenceHost> {
  if (!tokens.has(user)) tokens.set(user, server.token(user));
  const host = await ReferenceHost.create(() => tokens.get(user)!, kind);
  host.inspect = (op, method, value) => checkOutput(model, op, method, value);
  t.after(() => {
    host.destroy();
    assert.deepEqual(host.log, []);
  });
  return host;
}

async function online(t: TestContext, user: string, kind?: Kind, options: object = {}): Promise<ReferenceHost> {
  const host = await engine(t, user, kind);
  await host.call("open", { url: server.url, directory: newPath(), ...options });
  assert.equal(host.state?.user, user);
  await until("online", () => host.state!.connection.status === "online");
  return host;
}

/** Takes the items of a stream until one is wanted. */
async function take<T>(stream: Pending<T>, wanted: (item: T) => boolean): Promise<T> {
  for (;;) {
    await until("an item", () => stream.items.length > 0);
    const item = stream.items.shift()!;
    stream.more();
    if (wanted(item)) return item;
  }
}

const messagesOf = (host: ReferenceHost, id: string, count: number) =>
  until(`${count} messages`, async () => {
    const page = await host.call<Page>("history", id).catch(() => undefined);
    const messages = page?.items.filter((i): i is Message => i.type === "message" && i.kind !== "system" && !i.unreadable) ?? [];
    return messages.length >= count && messages;
  });

test("cards and controls cross", async (t) => {
  const [host] = await Promise.all([online(t, "seller", undefined, { encryption: false }), server.online("buyer")]);
  const { id } = await host.call<Conversation>("createGroup", "sale", ["buyer"]);
  const card = '{"type":"shop.offer","price":1.5,"until":null}';
  await host.call("send", id, "offer", { card, mentionsEveryone: true });
  assert.equal((await messagesOf(host, id, 1))[0]!.card, card);
  await host.call("edit", id, 2, "sold", { removeCard: true });
  await until("the edit", async () => !(await messagesOf(host, id, 1))[0]!.card);
  await host.call("control", id, { slowMode: 5, permissions: { add_members: "nobody" } });
  const controls = await until("the controls", async () => (await host.call<Conversation>("conversation", id)).controls);
  assert.deepEqual([controls.slowMode, controls.permissions], [5, { add_members: "nobody" }]);
  const end = Date.now() + 3_600_000;
  await host.call("silence", id, "buyer", end);
  assert.ok((await host.call<{ silencedUntil?: number }[]>("members", id)).some((m) => m.silencedUntil === end));
});

test("link previews, pins, polls and threads cross", async (t) => {
  const [host, browser] = await Promise.all([online(t, "cook", undefined, { encryption: false }), server.online("cook")]);
  const { id } = await host.call<Conversation>("createGroup", "lunch", []);
  const url = "http://menu.example/today";
  const { card, preview } = await host.call<LinkCard>("previewLink", id, url);
  assert.deepEqual(preview, { url, host: "menu.example", title: "Menü", description: "" });
  await host.call("send", id, url, { card });
  assert.deepEqual((await messagesOf(host, id, 1))[0]!.link, preview);
  await until("the other device has the group", () => browser.conversation(id));
  assert.equal(JSON.stringify(await browser.previewLink(id, url)), card);
  const closes = Date.now() + 3_600_000;
  await host.call("sendPoll", id, "Which?", ["soup", "rice"], { closes, thread: 2, threadOnly: true });
  await messagesOf(host, id, 2);
  await host.call("vote", id, 3, [1]);
  assert.deepEqual(await host.call("voters", id, 3, 1), { users: ["cook"] });
  await host.call("pinMessage", id, 3, true);
  const [pinned] = await host.call<Message[]>("pinnedMessages", id);
  assert.deepEqual([pinned?.poll?.closes, pinned?.poll?.options[1]?.mine], [closes, true]);
  const { rows } = await take(host.start<TimelineState>("timeline", id, null, 2), (state) => !state.loading);
  assert.deepEqual([rows.map((row) => row.message?.seq), rows[0]?.message?.replies?.count], [[2, 3], 1]);
});

test("text, bytes, dates and metadata cross unchanged", async (t) => {
  const [ann, bob] = await Promise.all([online(t, "ann"), online(t, "bob", "none", { subprotocol: "json" })]);
  const { id } = await ann.call<Conversation>("createDirect", "bob", null);
  const text = 'a\0b 😀 é %u0041 \\ud800 \u2028\x7f"$b"';
  const metadata = JSON.stringify({ $b: [0, 1], since: 5, metadata: "😀" });
  const draft = await ann.call<Draft>("send", id, text + "\ud800", { metadata, replyTo: null });
  assert.equal(typeof draft.createdAt, "number");
  const data = new Uint8Array(randomBytes(300));
  await ann.call("sendData", id, "document", data);
  const [first, second] = await messagesOf(bob, id, 2);
  assert.deepEqual([first!.text, first!.metadata, second!.data], [text + "\ufffd", metadata, data]);
  assert.match(first!.stream as unknown as string, /^\d+$/);

  const later = Date.now() + 3_600_000;
  await bob.call("mute", id, later);
  await until("muted", async () => +(await bob.call<Conversation>("conversation", id)).mutedUntil! === later);
  await bob.call("markRead", id, 1);
  const ticks = JSON.stringify([
    { from: 1, to: 1, tick: "read" },
    { from: 2, to: 2, tick: "delivered" },
  ]);
  await until("the ticks", async () => JSON.stringify((await ann.call<Conversation>("conversation", id)).ticks) === ticks);
});

test("streams merge what a slow consumer has not taken, and end with the client", async (t) => {
  const [cat, dan] = await Promise.all([online(t, "cat"), online(t, "dan")]);
  const list = dan.start<ConversationChanges>("conversationChanges");
  assert.deepEqual(await take(list, () => true), { changed: [], order: [] });
  const { id } = await cat.call<Conversation>("createDirect", "dan");
  await cat.call("send", id, "first");
  await messagesOf(dan, id, 1);
  assert.deepEqual((await take(list, () => true)).order, [id]);

  const [events, cancelled, drafts] = [dan.start<Event>("subscribe", id), dan.start<Event>("events"), cat.start<Draft[]>("draftLists", id)];
  cancelled.cancel();
  await dan.call("badge");
  const texts = Array.from({ length: 40 }, (_, i) => `m${i}`);
  await Promise.all(texts.map((text) => cat.call("send", id, text)));
  await messagesOf(dan, id, 41);
  await until("the first event", () => events.items.length > 0);
  assert.deepEqual([events.items.length, cancelled.items.length], [1, 0]);
  const seen: unknown[] = [];
  await take(
    events,
    (e) => e.type === "messages" && seen.push(...e.items.flatMap((i) => (i.type === "message" && i.seq > 1 ? i.text : []))) >= texts.length,
  );
  assert.deepEqual(seen, texts);
  await take(drafts, (all) => all.length === 0);

  await dan.call("close");
  assert.equal(dan.state!.connection.status, "stopped");
  for (const stream of [events, list]) {
    let ended = false;
    void stream.result.then(() => (ended = true));
    await until("the end of a stream", () => (stream.more(), ended));
  }
  assert.equal(dan.databases.size, 0);
  await until("the socket's end", () => dan.sockets.size === 0);
  await assert.rejects(dan.call("send", id, "late"), { code: "closed" });
});

test("search pages by cursor, and a streamed reply can be stopped", async (t) => {
  const [eve, fay] = await Promise.all([online(t, "eve"), online(t, "fay")]);
  const { id } = await eve.call<Conversation>("createDirect", "fay");
  for (const text of ["a Café", "café two"]) await eve.call("send", id, text);
  await messagesOf(fay, id, 2);
  const options = { limit: 1, deviceOnly: true, since: 1_000 };
  const first = await fay.call<SearchResult>("search", "cafe", options);
  const second = await fay.call<SearchResult>("search", "cafe", { ...options, cursor: first.cursor });
  assert.deepEqual(
    [...first.hits, ...second.hits].map((h) => h.ranges),
    [[{ start: 0, end: 4 }], [{ start: 2, end: 6 }]],
  );
  await assert.rejects(fay.call("search", "cafe", { cursor: { token: "old" } }), { code: "bad_request" });

  const reply = await eve.call<number>("streamReply", id);
  const stopped = eve.call("replyStopped", reply);
  await eve.call("replyAppend", reply, "so far");
  await fay.call("stopReply", id, await eve.call("replySeq", reply));
  await eve.call("replyAppend", reply, ".");
  assert.equal(await stopped, true);
  await eve.call("replyFinish", reply);
  await until("the partial reply", async () => (await messagesOf(fay, id, 3))[2]!.text === "so far.");
  await assert.rejects(eve.call("replyAppend", reply, "more"), { code: "too_late" });
});

test("encrypted attachments and linking work with both kinds of MLS", async (t) => {
  const [gus, hal] = await Promise.all([online(t, "gus", "wasm"), online(t, "hal", "native")]);
  const { id } = await gus.call<Conversation>("createGroup", "secret", ["hal"], { encrypted: true });
  await until("joined", () =>
    hal.call<{ joined: boolean }>("encryption.status", id).then(
      (s) => s.joined,
      () => false,
    ),
  );
  const [path, photo] = [newPath() + ".jpg", randomBytes(200_000)];
  writeFileSync(path, photo);
  const upload = gus.start<string>("upload", id, path);
  const media = await upload.result;
  const { done, size } = upload.progress.at(-1) as FileProgress;
  assert.ok(done === size && size >= photo.length);
  await gus.call("send", id, "look", { media: [media] });
  assert.equal((await messagesOf(hal, id, 1))[0]!.text, "look");
  const file = await hal.call<LocalFile>("download", id, media);
  assert.deepEqual([file.type, readFileSync(file.path)], ["image/jpeg", photo]);

  const phone = await online(t, "gus", "wasm");
  const accounts = phone.start<Account>("encryption.accounts");
  for (const answer of ["declineLink", "awaitLink"]) {
    const code = await phone.call<string>("encryption.linkCode");
    const number = await gus.call("encryption.linkNumber", code);
    const [offered] = await Promise.all([phone.call("encryption.awaitLinkOffer"), gus.call("encryption.link", code)]);
    assert.equal(offered, number);
    assert.equal((await phone.call<{ canLink: boolean }>("encryption.account")).canLink, false, "the account key was imported");
    await phone.call("encryption." + answer);
  }
  await take(accounts, (account) => account.state === "linked");
  assert.equal((await messagesOf(phone, id, 1))[0]!.text, "look");
  await assert.rejects(gus.call("encryption.link", "nonsense"), { reason: "mistyped_code" });
  await hal.call("close");
  assert.equal(hal.instances.size, 0);
});

test("a cancelled upload is aborted, and a missing file is a typed error", async (t) => {
  const ida = await online(t, "ida");
  const { id } = await ida.call<Conversation>("createGroup", "files", []);
  const media = await ida.call<string>("uploadBytes", id, Uint8Array.of(1, 2, 3), "application/pdf");
  await assert.rejects(ida.call("upload", id, newPath()), { code: "bad_request" });
  await assert.rejects(ida.call("createGroup", "secret", [], { encrypted: true }), { code: "unsupported" });
  assert.match(media, /^[0-9a-f]{32}$/);

  let [started, aborted] = [0, 0];
  ida.ops.upload = ({ task }) => void (started = task);
  ida.ops.abort = ({ task }) => ida.input({ type: "done", task: (aborted = task), error: { message: "cancelled" } });
  const upload = ida.start("uploadBytes", id, Uint8Array.of(4));
  await until("the upload", () => started > 0);
  upload.cancel();
  await until("the abort", () => aborted === started);
  await ida.call("close");
});

test("a queued message survives an engine that is destroyed", async (t) => {
  const directory = newPath();
  const jon = await online(t, "jon", "none", { directory });
  const { id } = await jon.call<Conversation>("createGroup", "notes", []);
  await jon.call("pause");
  assert.equal(jon.state!.connection.paused, true);
  await jon.call("send", id, "queued");
  jon.destroy();
  const again = await online(t, "jon", "none", { directory });
  assert.deepEqual(
    (await messagesOf(again, id, 1)).map((m) => m.text),
    ["queued"],
  );
  await again.call("erase");
  assert.ok(!existsSync(directory + "/messages.db"));
});

test("errors are typed and show no JavaScript, and the pump outlives them", async (t) => {
  const kim = await engine(t, "kim");
  await assert.rejects(kim.call("badge"), { code: "closed" });
  await assert.rejects(kim.call("open", { url: "nonsense", directory: newPath() }), { code: "bad_request" });
  const token = kim.ops.token!;
  kim.ops.token = ({ task }) => kim.input({ type: "done", task, error: { message: "signed out" } });
  await assert.rejects(kim.call("open", { url: server.url, directory: newPath() }), { code: "token", message: "no token: signed out" });
  kim.ops.token = token;
  await kim.call("open", { url: server.url, directory: newPath() });
  await until("online", () => kim.state!.connection.status === "online");
  const { id } = await kim.call<Conversation>("createGroup", "errors", []);
  await assert.rejects(kim.call("constructor"), { code: "unsupported" });
  await assert.rejects(kim.call("send", id, "x", { metadata: "{" }), { code: "bad_request" });
  await assert.rejects(kim.call("send", id, "x".repeat(100_000)), { code: "too_large" });
  await assert.rejects(kim.call("setRole", id, "kim", "unknown"), { code: "bad_request" });
  await assert.rejects(kim.call("setProfile", { lastSeenTo: "unknown" }), { code: "bad_request" });
  await assert.rejects(kim.call("subscribe", "nonsense"), { code: "unknown" });
  assert.deepEqual(kim.log, []);

  kim.input({ type: "nonsense" });
  await assert.rejects(kim.call("watch", 5), (e: CallError) => e.code === "internal" && !/Error|undefined|iterable/.test(e.message));
  assert.equal(kim.log.splice(0).length, 2);

  const run = kim.ops.sqlRun!;
  kim.ops.sqlRun = () => {
    throw Object.assign(new Error("database or disk is full"), { errcode: 13 });
  };
  await assert.rejects(kim.call("send", id, "lost"), { code: "store_full" });
  kim.ops.sqlRun = run;
  await kim.call("send", id, "kept");
  assert.deepEqual(
    (await messagesOf(kim, id, 1)).map((m) => m.text),
    ["kept"],
  );
});

test("the other methods return what the model says", async (t) => {
  const [lea] = await Promise.all([online(t, "lea"), online(t, "max")]);
  const events = lea.start<Event>("events");
  const { id } = await lea.call<Conversation>("createGroup", "all", ["max"], { metadata: '{"a":1}' });
  await lea.call("send", id, "one");
  const { seq } = (await messagesOf(lea, id, 1))[0]!;
  const expires = Date.now() + 3_600_000;
  const invitation = await lea.call<{ code: string; expires: number }>("invite", id, { expires, uses: 2 });
  assert.equal(invitation.expires, expires);
  const calls: [string, ...unknown[]][] = [
    ["watch", [id]],
    ["edit", id, seq, "two"],
    ["react", id, seq, "👍"],
    ["edits", id, seq],
    ["forward", id, seq, id],
    ["govern", id, { membersAdd: true }],
    ["setTimer", id, 3_600],
    ["describe", id, { removeMetadata: true, encrypted: false }],
    ["setRole", id, "max", "admin"],
    ["members", id],
    ["invitations", id],
    ["lookAtInvitation", invitation.code],
    ["markRead", id],
    ["deleteRangeForMe", id, { from: seq, to: seq }],
    ["messages", id],
    ["history", id],
    ["drafts", id],
    ["list"],
    ["badge"],
    ["serverTime"],
    ["presence", ["max"]],
    ["devices"],
    ["setProfile", { name: "Lea" }],
    ["profiles", ["max"]],
    ["push.settings"],
    ["createChannel", "news"],
    ["block", "max", true],
    ["findConversation", "none"],
    ["conversations"],
  ];
  for (const call of calls) await lea.call(...call);
  await until("the metadata is removed", async () => !(await lea.call<Conversation>("conversation", id)).metadata);

  // A client that cannot connect reports when it tries again.
  lea.ops.socketOpen = ({ socket }) => lea.input({ type: "socketClosed", socket, code: 1006, reason: "no route" });
  for (const socket of lea.sockets.values()) socket.terminate();
  await take(events, (e) => e.type === "connection" && !!e.connection.retryAt);
});

test("static methods need no client", async (t) => {
  const host = await engine(t, "ann");
  const conversation = "0192f3a4-5b6c-7d8e-9fa0-b1c2d3e4f506";
  const payload = { parley: { type: "message", user: "ann", conversation, seq: 7, title: "Bob", body: "hi 😀" } };
  const shown = await host.call<PushNotification>("notificationOf", JSON.stringify(payload));
  assert.deepEqual([shown.action, shown.tag, shown.seq, shown.body], ["show", conversation, 7, "hi 😀"]);
  assert.equal(await host.call("notificationOf", "{}"), undefined);
  assert.deepEqual(await host.call("matchRanges", "b", "😀b"), [{ start: 2, end: 3 }]);
});

test("the model describes what the script converts", () => {
  const names = (types: typeof model.types, kind: string) =>
    new Set(
      types
        .flatMap((t) => t.fields ?? [])
        .filter((f) => f.type.kind === kind)
        .map((f) => f.name),
    );
  const inputs = model.types.filter((t) => t.input);
  assert.deepEqual(names(inputs, "date"), dateFields);
  assert.deepEqual(names(inputs, "uint64"), new Set());
  assert.deepEqual(names(model.types, "json"), jsonFields);
  // Parameters of these kinds are converted by their methods.
  assert.deepEqual(
    model.methods.filter((m) => m.params.some((p) => ["date", "json", "uint64"].includes(p.type.kind))).map((m) => m.wire),
    ["mute", "notificationOf", "readNotification", "silence"],
  );
  assert.doesNotMatch(readFileSync(process.env.PARLEY_JS + "dist/parley-core.js", "latin1"), /[\u0080-\u00ff]/);
});
