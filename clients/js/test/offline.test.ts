// What works without a connection and across restarts: files in the outbox, the download cache, names, edits and reactions.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import type WebSocket from "ws";
import { withCaption } from "../src/attachment.js";
import * as hostSdk from "../src/host/index.js";
import type { Host, HostFiles } from "../src/host/index.js";
import { ParleyError, readAttachments, type Client, type Message } from "../src/index.js";
import { utf8 } from "../src/wire/bytes.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { host, Phones, type Phone } from "./hosted.js";
import { jpeg, latitude } from "./photo.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
let phones: Phones;
let count = 0;

before(async () => {
  parley = await Parley.start();
  phones = new Phones({ ...hostSdk, ParleyError }, parley);
});

after(async () => {
  await phones?.close();
  await parley.stop();
});

const plain = (files: Partial<HostFiles> = {}): Host => ({ ...host, mls: undefined, files: { ...host.files, ...files } });
const noSpace = () => Promise.reject(Object.assign(new Error("no space"), { code: "ENOSPC" }));
const filesOf = ({ directory }: Phone, name = ""): string[] =>
  readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((path) => path.startsWith("parley-" + name) && path.includes("."));

function photo(): { path: string; bytes: Buffer } {
  const path = `${parley.dir}/湖 ${count++}.png`;
  const bytes = Buffer.concat([Buffer.from("89504e470d0a1a0a", "hex"), randomBytes(1_000)]);
  writeFileSync(path, bytes);
  return { path, bytes };
}

async function written(c: Client, id: string): Promise<Message[]> {
  return (await c.history(id)).items.filter((item): item is Message => item.type === "message" && item.kind !== "system");
}

async function shows(c: Client, id: string, lines: string[]): Promise<Message[]> {
  await readable(async () => (await written(c, id)).map((m) => m.text ?? m.caption), lines);
  return written(c, id);
}

async function pair(on = plain()): Promise<{ ann: Phone; bob: Phone; id: string }> {
  const ann = await phones.online(`ann${count++}`, {}, on);
  const bob = await phones.online(`bob${count++}`, {}, on);
  const { id } = await ann.createGroup("Lake", [bob.user]);
  await until("Bob has the group", () => bob.conversation(id));
  return { ann, bob, id };
}

/** Starts a client again. It connects when it is resumed. */
async function restarted(c: Phone, on = plain()): Promise<Phone> {
  await c.close();
  const next = await phones.open(c.user, { directory: c.directory }, on);
  await next.pause(0);
  return next;
}

test("any body gives attachments within limits", () => {
  const unnamed = { media: "m", kind: "document", name: "", type: "", size: 0 };
  for (const body of ["", "null", "[", '{"files":7,"caption":{}}', '{"files":[{"kind":"x","name":"..","size":-1,"thumbnail":"<a>"}]}']) {
    assert.deepEqual(readAttachments(utf8(body), ["m"]), { attachments: [unnamed] });
  }
  const body = utf8('{"files":[{"name":"a/b\\u202e","width":1e999,"waveform":[300,"x",1.2]},{}],"later":1}');
  assert.deepEqual(readAttachments(body, ["m"]).attachments, [{ ...unnamed, name: "a b", width: 20_000, waveform: [255, 0, 1] }]);
  assert.match(Buffer.from(withCaption(body, "new")).toString(), /"later":1,"caption":"new"/);
});

describe("files in the outbox", { concurrency: true }, () => {
  test("calls that are not awaited keep their order, and a key sends once, on a host and without one", async () => {
    strictTest();
    const { ann, bob, id } = await pair(plain({ copy: undefined as never, size: undefined as never }));
    const { path, bytes } = photo();
    const lines: string[] = [];
    for (const c of [ann, await parley.online(ann.user)]) {
      const file = c === ann ? { path } : new Blob([new Uint8Array(bytes)], { type: "image/png" });
      const send = () => c.sendFiles(id, [{ file }, { file: bytes, name: "notes.txt" }], { caption: "files", key: "k" });
      await Promise.all([c.send(id, "before"), send(), c.send(id, "after"), send()]);
      lines.push("before", "files", "after");
      const { attachments = [] } = (await shows(bob, id, lines)).at(-2)!;
      assert.equal(attachments.map((a) => `${a.kind} ${a.type}`).join(), "image image/png,document text/plain");
      for (const { media } of attachments) assert.ok(readFileSync((await bob.download(id, media)).path).equals(bytes));
    }
    await eventually(() => [filesOf(ann, "outbox").length, filesOf(ann, "cache").length], [0, 2]);
  });

  test("a file that cannot be queued fails its call, and leaves nothing", async () => {
    const on = plain();
    const { ann, bob, id } = await pair(on);
    const huge = photo();
    truncateSync(huge.path, 2 ** 31 + 1); // sparse
    await assert.rejects(ann.sendFile(id, huge), { code: "too_large" });
    await assert.rejects(ann.sendFiles(id, [{ file: photo() }, { file: { path: parley.dir + "/missing" } }]), { code: "no_media" });
    await assert.rejects(ann.sendFile(id, photo(), { caption: "x".repeat(4_001) }), { code: "too_large" });
    await assert.rejects(ann.sendFiles(id, []), { code: "bad_request" });
    for (const file of [{ path: "relative" }, { path: parley.dir }, {}, null, "text"]) {
      await assert.rejects(ann.sendFile(id, file as never), { code: "bad_request" });
    }
    for (const details of [{ type: "a\r\nb" }, { kind: "text" as never }, { thumbnail: "data:image/png" }]) {
      await assert.rejects(ann.sendFile(id, photo(), details), { code: "bad_request" });
    }
    on.files.copy = (_, to) => host.files.write(to, utf8("half")).then(noSpace);
    await Promise.all([assert.rejects(ann.sendFile(id, photo()), { code: "store_full" }), ann.send(id, "later")]);
    await shows(bob, id, ["later"]);
    assert.deepEqual(filesOf(ann), []);
  });

  test("a queued file that is lost, refused or cancelled does not hold up later messages", async () => {
    const on = plain();
    const { ann, bob, id } = await pair(on);
    await ann.pause(0);
    const large = photo();
    truncateSync(large.path, 5_000);
    const queue = async (file: { path: string }, caption: string) => {
      const draft = await ann.sendFile(id, file, { caption });
      return { draft, path: (await ann.download(id, draft.attachments![0]!.media)).path };
    };
    rmSync((await queue(photo(), "vanished")).path);
    truncateSync((await queue(photo(), "short")).path, 10);
    const refused = await queue(large, "refused");
    const cancelled = await queue(photo(), "cancelled");
    await ann.send(id, "later");
    on.files.upload = async (_url, path, _type, { signal }) => {
      if (path === refused.path) return 413;
      await Promise.all([new Promise((resolve) => signal.addEventListener("abort", resolve)), ann.discard(cancelled.draft)]);
      throw new Error("aborted");
    };
    ann.resume();
    await shows(bob, id, ["later"]);
    await eventually(() => ann.drafts(id).map((d) => d.error?.code), ["no_media", "no_media", "too_large"]);
    on.files.upload = async () => {
      on.files.upload = host.files.upload;
      return 503;
    };
    await ann.resend(refused.draft);
    await ann.send(id, "last");
    await shows(bob, id, ["later", "refused", "last"]);
    for (const draft of ann.drafts(id).filter((d) => d.error)) await ann.discard(draft);
    await eventually(() => filesOf(ann, "outbox"), []);
  });

  test("a file is uploaded again, in its place, if encryption began during its upload", async () => {
    const on = { ...plain(), mls: host.mls };
    const { ann, bob, id } = await pair(on);
    await ann.setRole(id, bob.user, "admin");
    await eventually(async () => (await bob.encryption.account()).state !== "none", true);
    on.files.upload = async (...args) => {
      on.files.upload = host.files.upload;
      const status = await host.files.upload(...args);
      await bob.describe(id, { encrypted: true });
      return status;
    };
    const file = photo();
    await Promise.all([ann.sendFile(id, file, { caption: "photo" }), ann.send(id, "after")]);
    const [message] = await shows(bob, id, ["photo", "after"]);
    assert.ok(readFileSync((await bob.download(id, message!.media[0]!)).path).equals(file.bytes));
    assert.ok(ann.conversation(id)!.encrypted);
    on.files.encrypt = noSpace;
    await Promise.all([ann.sendFile(id, file), ann.send(id, "last")]);
    await shows(bob, id, ["photo", "after", "last"]);
    assert.equal(ann.drafts(id)[0]!.error!.code, "store_full");
  });

  test("a plain upload stops when encryption begins, and an upload that the server lacks is repeated", async () => {
    const on = { ...plain(), mls: host.mls };
    const { ann, bob, id } = await pair(on);
    await eventually(async () => (await bob.encryption.account()).state !== "none", true);
    const file = photo();
    on.files.upload = async () => {
      on.files.upload = host.files.upload;
      return 201;
    };
    await Promise.all([ann.sendFile(id, file, { caption: "repeated" }), ann.send(id, "between")]);
    await shows(bob, id, ["repeated", "between"]);
    on.files.upload = async (_url, _path, _type, { signal }) => {
      on.files.upload = host.files.upload;
      await Promise.all([new Promise((resolve) => signal.addEventListener("abort", resolve)), ann.describe(id, { encrypted: true })]);
      throw new Error("aborted");
    };
    await Promise.all([ann.sendFile(id, file, { caption: "stopped" }), ann.send(id, "after")]);
    const messages = await shows(bob, id, ["repeated", "between", "stopped", "after"]);
    assert.ok(readFileSync((await bob.download(id, messages[2]!.media[0]!)).path).equals(file.bytes));
  });

  test("messages that had failed in an older queue are sent only by resend", async () => {
    const { ann, bob, id } = await pair();
    const failed = (caption: string) => ({ caption, key: caption, parleyFailure: { code: "over_quota", message: "quota exceeded" } });
    await ann.sendFiles(id, [{ file: photo() }], failed("photo"));
    await ann.sendFiles(id, [], failed("text"));
    const next = await restarted(ann);
    const drafts = next.drafts(id);
    assert.equal(drafts.map((d) => d.error?.code).join(), "over_quota,over_quota");
    next.resume();
    await Promise.all([next.send(id, "later"), ...drafts.map((d) => next.resend(d))]);
    await shows(bob, id, ["later", "photo", "text"]);
  });

  test("a resend and a streamed reply do not overtake a file that is being copied", async () => {
    strictTest();
    const on = plain({ upload: async () => 413 });
    const { ann, bob, id } = await pair(on);
    const draft = await ann.sendFile(id, photo(), { caption: "resent" });
    await until("it has failed", () => ann.drafts(id)[0]?.error);
    on.files.upload = host.files.upload;
    await Promise.all([ann.sendFile(id, photo(), { caption: "first" }), ann.resend(draft)]);
    await shows(bob, id, ["first", "resent"]);
    await until("the outbox is empty", () => ann.drafts(id).length === 0);
    await Promise.all([ann.sendFile(id, photo(), { caption: "chart" }), ann.streamReply(id).finish("reply")]);
    await shows(bob, id, ["first", "resent", "chart", "reply"]);
  });

  test("a copy that a kill has left is deleted, although another draft has files", async () => {
    const on = plain();
    const { ann, id } = await pair(on);
    await ann.pause(0);
    const kept = await ann.sendFile(id, photo());
    on.files.remove = () => Promise.reject(new Error("the process has ended"));
    await ann.discard(await ann.sendFile(id, photo()));
    const next = await restarted(ann);
    await eventually(() => filesOf(next, "outbox"), [`parley-outbox/${kept.attachments![0]!.media}.png`]);
  });

  test("a file is not cached if its message was deleted before the receipt arrived", async () => {
    // The socket loses pushed messages, and holds back receipts. It delays the rest too, or the phone would fetch the message.
    let delay: Promise<void> = Promise.resolve();
    let proceed = () => {};
    const receipts: (() => void)[] = [];
    class Slow extends (host.webSocket as unknown as typeof WebSocket) {
      override emit(name: string, ...args: unknown[]): boolean {
        if (name !== "message") return super.emit(name, ...args);
        for (const line of String(args[0]).trim().split("\n")) {
          const { sent, message } = JSON.parse(line) as { sent?: object; message?: object };
          const deliver = () => super.emit(name, Buffer.from(line), false);
          if (sent) receipts.push(deliver);
          else if (!message) void delay.then(deliver);
        }
        return true;
      }
    }
    const on = plain({
      upload(...args) {
        delay = new Promise((resolve) => (proceed = resolve));
        return host.files.upload(...args);
      },
    });
    const { ann: laptop, id } = await pair();
    const phone = await phones.online(laptop.user, { subprotocol: "json" }, { ...on, webSocket: Slow as never });
    await phone.sendFile(id, photo(), { caption: "photo" });
    const { seq } = (await shows(laptop, id, ["photo"]))[0]!;
    await laptop.markRead(id);
    await laptop.deleteForMe(id, [seq]);
    proceed();
    await eventually(async () => [(await phone.history(id)).items.at(-1)?.type, receipts.length], ["withheld", 1]);
    receipts[0]!();
    // In this order, because one listing can miss a file that is being moved.
    await eventually(() => filesOf(phone, "outbox"), []);
    await eventually(() => filesOf(phone, "cache"), []);
  });

  test("a process that ends at any file operation loses no queued photo, and caches no short file", async () => {
    strictTest();
    // Each copy of the directory is what a kill before or after an operation would leave.
    const copies: { directory: string; queued: boolean }[] = [];
    let queued = false;
    const directory = mkdtempSync(parley.dir + "/running-");
    const on = plain();
    const ann = await phones.online("killed", { directory }, on);
    const { id } = await ann.createGroup("Alone", []);
    function keep(): void {
      copies.push({ directory: mkdtempSync(parley.dir + "/killed-"), queued });
      cpSync(directory, copies.at(-1)!.directory, { recursive: true });
    }
    for (const name of ["copy", "rename", "upload", "download"] as const) {
      const operation = host.files[name] as (...args: unknown[]) => Promise<never>;
      on.files[name] = (...args: unknown[]) => {
        keep();
        return operation(...args).finally(keep);
      };
    }
    const file = photo();
    await ann.sendFile(id, file, { caption: "photo" });
    queued = true;
    const [message] = await shows(ann, id, ["photo"]);
    rmSync((await ann.download(id, message!.media[0]!)).path);
    await ann.download(id, message!.media[0]!);
    await ann.close();
    assert.equal(copies.length, 12);
    for (const copy of copies) {
      const next = await phones.open("killed", { directory: copy.directory }, plain());
      await next.pause(0);
      const found = [...next.drafts(id), ...(await written(next, id))];
      assert.equal(found.length, Number(copy.queued));
      for (const path of filesOf(next, "cache")) assert.ok(readFileSync(`${next.directory}/${path}`).equals(file.bytes));
      if (next.drafts(id).length === 0) next.resume();
      if (found[0]) assert.ok(readFileSync((await next.download(id, found[0].attachments![0]!.media)).path).equals(file.bytes));
      await eventually(() => filesOf(next).length, found.length);
      await next.close();
    }
  });
});

describe("the download cache", { concurrency: true }, () => {
  test("a short download is refused, and a damaged file is fetched again", async () => {
    const on = plain({ download: (url, path, transfer) => host.files.download(url, path, transfer).finally(() => truncateSync(path, 0)) });
    const { ann, bob, id } = await pair(on);
    const file = photo();
    await ann.sendFile(id, file, { caption: "photo" });
    const media = (await shows(bob, id, ["photo"]))[0]!.media[0]!;
    await assert.rejects(bob.download(id, media), { code: "network" });
    assert.deepEqual(filesOf(bob), []);
    on.files.download = host.files.download;
    writeFileSync((await bob.download(id, media)).path, randomBytes(file.bytes.length));
    const next = await restarted(bob);
    next.resume();
    assert.ok(readFileSync((await next.download(id, media)).path).equals(file.bytes));
    assert.equal(filesOf(next).length, 1);
  });

  test("files go with their message, their author and the logout, also if the process ended in between", async () => {
    const on = plain();
    const { ann, bob, id } = await pair(on);
    const captions = ["hidden", "deleted", "erased", "own"];
    for (const [i, caption] of captions.entries()) {
      await (caption === "own" ? bob : ann).sendFile(id, photo(), { caption });
      await shows(bob, id, captions.slice(0, i + 1));
    }
    const messages = await written(bob, id);
    const files = await Promise.all(messages.map((m) => bob.download(id, m.media[0]!)));
    const left = () => captions.filter((_, i) => existsSync(files[i]!.path));
    on.files.remove = () => Promise.reject(new Error("the process has ended"));
    await bob.markRead(id);
    await bob.deleteForMe(id, [messages[0]!.seq]); // the same event as an expiry
    const next = await restarted(bob);
    await eventually(left, ["deleted", "erased", "own"]);
    await ann.deleteForEveryone(id, [messages[1]!.seq]);
    next.resume();
    await eventually(left, ["erased", "own"]);
    await parley.admin("DELETE", `users/${ann.user}?messages=true`);
    await eventually(left, ["own"]);
    await next.pause(0);
    await next.sendFile(id, photo());
    await next.logOut({ force: true });
    assert.deepEqual(readdirSync(next.directory), []);
  });
});

test("edits and reactions are shown at once, survive a restart, and are undone if the server refuses them", async () => {
  const { ann, bob, id } = await pair();
  await Promise.all([ann.send(id, "first"), ann.sendFile(id, photo(), { caption: "photo" })]);
  const [text, file] = await shows(ann, id, ["first", "photo"]);
  await shows(bob, id, ["first", "photo"]);
  await assert.rejects(bob.edit(id, text!.seq, "not Bob's"), { code: "not_allowed" });
  await bob.react(id, text!.seq, "👍");
  const summary = async (c: Client) =>
    (await written(c, id)).map((m) => [m.text ?? m.caption, m.reactions.map((r) => r.emoji + r.count).join(), !!m.pending].join());
  await eventually(() => summary(ann), ["first,👍1,false", "photo,,false"]);
  await ann.pause(0);
  await Promise.all([ann.edit(id, text!.seq, "second"), ann.edit(id, text!.seq, "third"), ann.editCaption(id, file!.seq, "lake")]);
  await Promise.all([ann.react(id, text!.seq, "🎉"), ann.react(id, text!.seq, "👍"), ann.react(id, file!.seq, "x".repeat(100))]);
  const next = await restarted(ann);
  assert.deepEqual(await summary(next), ["third,👍2,true", `lake,${"x".repeat(100)}1,true`]);
  const troubles: string[] = [];
  next.on("trouble", ({ error }) => troubles.push(error.message));
  next.resume();
  for (const c of [next, bob]) await eventually(() => summary(c), ["third,👍2,false", "lake,,false"]);
  await eventually(() => troubles.map((message) => message.startsWith(`the reaction to message ${file!.seq}`)), [true]);
});

test("a photo arrives without its position, and the app's file keeps it", async () => {
  const { ann, bob, id } = await pair();
  const path = parley.dir + "/located.jpg";
  writeFileSync(path, jpeg);
  await ann.sendFile(id, { path });
  const media = await until("the photo", () => bob.conversation(id)?.preview?.media[0]);
  const received = readFileSync((await bob.download(id, media)).path);
  assert.deepEqual([received.length, received.includes(latitude), readFileSync(path).includes(latitude)], [jpeg.length, false, true]);
});

test("a former member's name is kept until they are erased", async () => {
  const { ann, bob, id } = await pair();
  await bob.setProfile({ name: "Bob Marsh" });
  await bob.send(id, "bye");
  await shows(ann, id, ["bye"]);
  await bob.leave(id);
  await eventually(() => ann.conversation(id)!.members, []);
  await eventually(async () => (await ann.profiles([bob.user]))[0]?.name, "Bob Marsh");
  const next = await restarted(ann);
  const timeline = next.timeline(id);
  const sender = () => timeline.state.rows.find((row) => row.text === "bye")?.senderName;
  await eventually(sender, "Bob Marsh");
  await parley.admin("DELETE", `users/${bob.user}`);
  next.resume();
  await eventually(sender, "", "neither the name nor the ID is shown");
  await next.close();
  assert.ok(!readFileSync(next.directory + "/messages.db").includes("Bob Marsh"));
});

test("a socket that ignores a close during its handshake is closed once it opens", async () => {
  const sockets: Stubborn[] = [];
  class Stubborn extends host.webSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols);
      sockets.push(this);
      void opening.then((c) => c.pause(0));
    }

    override close(code?: number): void {
      if (this.readyState !== 0) super.close(code);
    }
  }
  const opening = phones.open("paused", {}, { ...plain(), webSocket: Stubborn });
  await eventually(() => sockets.map((socket) => socket.readyState), [3]);
});

/** A host whose sockets stay open, but lose what they send while `dropping` is set. */
function lossy() {
  const network = { dropping: false };
  class Lossy extends host.webSocket {
    override send(data: never): void {
      if (!network.dropping) super.send(data);
    }
  }
  return { network, on: { ...plain(), webSocket: Lossy } };
}

describe("unanswered changes", { concurrency: true }, () => {
  test("close stores them", async () => {
    const { network, on } = lossy();
    const { ann, id } = await pair(on);
    await ann.send(id, "first");
    const { seq } = (await shows(ann, id, ["first"]))[0]!;
    network.dropping = true;
    const [, next] = await Promise.all([ann.edit(id, seq, "second"), restarted(ann)]);
    next.resume();
    await eventually(async () => (await written(next, id)).map((m) => [m.text, !!m.pending]), [["second", false]]);
  });

  test("they survive a kill, while the call still waits for the server", async () => {
    strictTest();
    const { network, on } = lossy();
    const { ann, bob, id } = await pair(on);
    await ann.send(id, "first");
    const { seq } = (await shows(ann, id, ["first"]))[0]!;
    network.dropping = true;
    const edit = ann.edit(id, seq, "before the kill");
    const files = ["messages.db-wal", "messages.db"]; // a checkpoint can move the edit before the next poll
    await until("it is stored", () => files.some((name) => readFileSync(`${ann.directory}/${name}`).includes("before the kill")));
    const directory = mkdtempSync(parley.dir + "/killed-");
    cpSync(ann.directory, directory, { recursive: true });
    assert.equal(ann.connection.status, "online");
    await Promise.all([edit, ann.pause(0)]);
    await phones.open(ann.user, { directory }, plain());
    await shows(bob, id, ["before the kill"]);
  });

  test("they do not reach the message that has their sequence after a restore", async (t) => {
    const server = await Parley.start();
    const devices = new Phones(phones.sdk, server);
    t.after(() => devices.close().then(() => server.stop()));
    const { network, on } = lossy();
    const phone = await devices.online("ann", {}, on);
    const { id } = await phone.createGroup("Alone", []);
    await server.end();
    cpSync(server.dir + "/data", server.dir + "/backup", { recursive: true, filter: (path) => !path.endsWith(".sock") });
    await server.run();
    phone.reconnect();
    await phone.send(id, "lost");
    const { seq } = (await shows(phone, id, ["lost"]))[0]!;
    const troubles: string[] = [];
    phone.on("trouble", ({ error }) => troubles.push(error.code));
    network.dropping = true;
    const deletion = phone.deleteForEveryone(id, [seq]).catch((e: ParleyError) => e.code);
    await Promise.all([phone.edit(id, seq, "edited"), server.end()]);
    await phone.pause(0);
    rmSync(server.dir + "/data", { recursive: true });
    cpSync(server.dir + "/backup", server.dir + "/data", { recursive: true });
    await server.run();
    const laptop = await server.online("ann");
    await laptop.send(id, "other");
    assert.equal((await shows(laptop, id, ["other"]))[0]!.seq, seq);
    network.dropping = false;
    phone.resume();
    assert.match(String(await deletion), /restored|network/); // on a slow machine, the call stops waiting first
    await eventually(() => troubles, ["restored"]);
    await shows(phone, id, ["other"]);
  });
});

test("a mistaken edit fails in its call", async () => {
  const { ann, bob, id } = await pair();
  await Promise.all([ann.send(id, "first"), ann.sendFile(id, photo(), { caption: "photo" })]);
  const [text, file] = await shows(ann, id, ["first", "photo"]);
  const laptop = await parley.online(ann.user);
  for (const c of [bob, laptop]) await shows(c, id, ["first", "photo"]);
  await Promise.all([ann.pause(0), bob.pause(0)]);
  for (const c of [ann, laptop]) await assert.rejects(c.edit(id, file!.seq, "text"), { code: "bad_request", message: /editCaption/ });
  await assert.rejects(ann.edit(id, text!.seq, "x".repeat(ann.bodyMax + 1)), { code: "too_large" });
  await assert.rejects(bob.edit(id, text!.seq, "not Bob's"), { code: "not_allowed" });
  await shows(ann, id, ["first", "photo"]);
  await laptop.edit(id, file!.seq, Buffer.from(withCaption(file!.data, "whole body")).toString());
  await shows(laptop, id, ["first", "whole body"]);
});

test("an open timeline gets a new name after a reconnect, and from the members", async () => {
  const { ann, bob, id } = await pair();
  await bob.setProfile({ name: "Bob" });
  await bob.send(id, "hello");
  const timeline = ann.timeline(id);
  const sender = () => timeline.state.rows.find((row) => row.text === "hello")?.senderName;
  await eventually(sender, "Bob");
  await ann.pause();
  await bob.setProfile({ name: "Rob" });
  ann.resume();
  await eventually(sender, "Rob");
  await bob.setProfile({ name: "Robert" });
  await ann.members(id);
  await eventually(sender, "Robert");
});

test("a draft's media ID still works once it is sent", async () => {
  const { ann, id } = await pair();
  const file = photo();
  const { media } = (await ann.sendFile(id, file)).attachments![0]!;
  await eventually(() => filesOf(ann, "outbox"), []);
  assert.ok(readFileSync((await ann.download(id, media)).path).equals(file.bytes));
  assert.ok(readFileSync(new URL(await ann.url(id, media))).equals(file.bytes));
});

test("a damaged copy of the same size is not sent", async () => {
  const { ann, id } = await pair();
  await ann.pause(0);
  const file = photo();
  const { media } = (await ann.sendFile(id, file)).attachments![0]!;
  writeFileSync((await ann.download(id, media)).path, file.bytes.fill(0, 500));
  const next = await restarted(ann);
  next.resume();
  await eventually(() => next.drafts(id)[0]?.error?.code, "no_media");
});

test("the error names an empty or refused file", async () => {
  const { ann, id } = await pair();
  await assert.rejects(ann.sendFile(id, new Uint8Array(), { name: "a.txt" }), { code: "bad_request", message: 'file "a.txt" is empty' });
  assert.deepEqual(filesOf(ann), []);
  await ann.sendFiles(id, [{ file: photo() }, { file: utf8("no image"), name: "b.png" }]);
  const error = await until("it has failed", () => ann.drafts(id)[0]?.error);
  assert.match(error.message, /file "b.png", type image\/png/);
});
