// What a phone needs: opening and preferences without a network, sending in the background, and documents that open.
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { after, before, test } from "node:test";
import * as sdk from "../src/host/index.js";
import { ParleyError, type Client, type Message } from "../src/index.js";
import { host, Phones } from "./hosted.js";
import { Parley, texts } from "./parley.js";
import { eventually, late, readable, until } from "./wait.js";

let parley: Parley;
let phones: Phones;
let count = 0;

before(async () => {
  parley = await Parley.start();
  phones = new Phones({ ...sdk, ParleyError }, parley);
});

after(async () => {
  await phones.close();
  await parley.stop();
});

const plain: sdk.Host = { ...host, mls: undefined };
const paused = { status: "offline", paused: true };

async function pair(on = plain) {
  const [ann, bob] = await Promise.all([phones.online(`ann${count++}`, {}, on), phones.online(`bob${count++}`, {}, on)]);
  return { ann, bob, id: (await ann.createDirect(bob.user)).id };
}

test("without a token, a client opens as the user whom its store names", async () => {
  const { ann, bob, id } = await pair();
  await ann.close();
  let user = "";
  const token = () => (user ? parley.token(user) : Promise.reject(new Error("no network")));
  const options = { token, directory: ann.directory };
  await assert.rejects(phones.open(ann.user, { token }, plain), { code: "token" });
  const offline = await phones.open(ann.user, options, plain);
  assert.equal(offline.user, ann.user);
  await offline.send(id, "from the tunnel");
  user = bob.user;
  await until("another user's token stops it", () => offline.connection.status === "stopped");
  await offline.close();
  assert.deepEqual(await texts(bob, id), []);
  user = "";
  await phones.open(ann.user, options, plain);
  user = ann.user;
  await readable(() => texts(bob, id), ["from the tunnel"]);
});

test("offline, createDirect returns the stored conversation", async () => {
  const { ann, bob, id } = await pair();
  await ann.pause(0);
  assert.equal((await ann.createDirect(bob.user)).id, id);
});

test("preferences show at once, survive a restart, and reach the user's other devices", async () => {
  const { ann, id } = await pair();
  const other = await parley.online(ann.user);
  const shown = (c: Client) => {
    const { archived, pinned, markedUnread, mutedUntil } = c.conversation(id)!;
    return { archived, pinned, markedUnread, muted: !!mutedUntil };
  };
  const changes: [object, (c: Client) => Promise<unknown>][] = [
    [{ archived: true }, (c) => c.archive(id, true)],
    [{ archived: false, pinned: true }, (c) => Promise.all([c.archive(id, false), c.pin(id, false), c.pin(id, true)])],
    [{ muted: true }, (c) => c.mute(id, new Date(Date.now() + 3_600_000))],
    [{ muted: false, markedUnread: true }, (c) => Promise.all([c.mute(id, null), c.markUnread(id, true)])],
  ];
  let phone = ann;
  await phone.pause(0);
  for (const [change, make] of changes) {
    const expected = { ...shown(phone), ...change };
    await make(phone);
    assert.deepEqual(shown(phone), expected);
    await phone.close();
    phone = await phones.open(ann.user, { directory: ann.directory, paused: true }, plain);
    assert.deepEqual(shown(phone), expected);
    assert.ok(await phone.drainOutbox(late));
    assert.deepEqual(shown(phone), expected);
    await readable(() => shown(other), expected);
  }
});

for (const order of ["before", "after"]) {
  test(`a drain that starts ${order} a pause sends a slow file and a text, and disconnects`, async () => {
    let release!: () => void;
    const held = new Promise<void>((resolve) => (release = resolve));
    const { ann, bob, id } = await pair({
      ...plain,
      files: { ...host.files, upload: (...args) => held.then(() => host.files.upload(...args)) },
    });
    await ann.sendFile(id, new Uint8Array(9), { name: "slow" });
    await ann.send(id, "after the file");
    const early = order === "before" && ann.drainOutbox(late);
    await ann.pause(10);
    assert.equal(await ann.drainOutbox(10), false);
    const drained = early || ann.drainOutbox(late);
    await bob.send(id, "notify me");
    await readable(() => texts(ann, id), ["notify me"]);
    release();
    assert.equal(await drained, true);
    assert.deepEqual(ann.connection, paused);
    await readable(() => texts(bob, id), ["notify me", "after the file"]);
    await assert.rejects(ann.drainOutbox(-1), { code: "bad_request" });
  });
}

test("a document is downloaded under its name and type, unless it could run", async () => {
  const { ann, bob, id } = await pair();
  const cases: [name: string, stored: RegExp, type: RegExp][] = [
    ["Plan für 湖 #1.DOCX", /^Plan für 湖 #1\.docx$/, /wordprocessingml/],
    ["costs.xlsx", /^costs\.xlsx$/, /spreadsheetml/],
    ["a:b?.tar.gz", /^a_b_\.tar\.gz$/, /gzip/],
    ["../../up.csv", /up\.csv$/, /csv/],
    ["nul.zip", /^_nul\.zip$/, /zip/],
    ["湖".repeat(90) + ".odt", /^湖{60}\.odt$/, /opendocument/],
    ["notes.txt", /^notes\.txt$/, /plain/],
    ["page.html", /\.bin$/, /octet-stream/],
    ["plan.docx.exe", /\.bin$/, /octet-stream/],
  ];
  await ann.sendFiles(
    id,
    cases.map(([name]) => ({ name, file: Buffer.from(name) })),
  );
  const { media, seq } = await until("the files", async () => (await bob.history(id)).items.at(-1) as Message | undefined);
  const directories: string[] = [];
  for (const [i, [name, stored, type]] of cases.entries()) {
    const file = await bob.download(id, media[i]!);
    assert.match(basename(file.path), stored);
    assert.match(file.type, type);
    assert.equal(readFileSync(file.path, "utf8"), name);
    assert.deepEqual(await bob.download(id, media[i]!), file);
    if (!file.path.endsWith(".bin")) directories.push(dirname(file.path));
  }
  await bob.markRead(id);
  await bob.deleteForMe(id, [seq]);
  await eventually(() => directories.filter(existsSync), []);
});

test("a video above 64 MiB loses its position, also on a host without ranges", async () => {
  const tags = "\0\0\0\x22moov\0\0\0\x08mvhd+48.1372+011.5756/";
  const video = Buffer.alloc(65 << 20);
  video.writeUInt32BE(video.length - tags.length);
  video.write("mdat", 4);
  video.write(tags, video.length - tags.length);
  const path = `${parley.dir}/long.mp4`;
  writeFileSync(path, video);
  video.fill(" ", video.indexOf("+48"));
  for (const without of [{ read: () => assert.fail("it reads the whole video") }, { readAt: undefined as never }]) {
    const { ann, id } = await pair({ ...plain, files: { ...plain.files, ...without } });
    await ann.pause();
    const draft = await ann.sendFile(id, { path });
    const copy = await ann.download(id, draft.attachments![0]!.media);
    assert.ok(readFileSync(copy.path).equals(video), "the copy must lose its position, and nothing else");
  }
});
