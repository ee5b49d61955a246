// The SDK on a host: attachments by path, encryption, linking and backup, all without web APIs.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, describe, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { fileUrlOf, pathOf, ServerAddress } from "../src/host/addresses.js";
import { safeType } from "../src/file-types.js";
import type { Host, HostFiles } from "../src/host/index.js";
import type { Client, Message } from "../src/index.js";
import { Device, messages, shown } from "./encrypted.js";
import { bareSdk, host, Phones, type Phone } from "./hosted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
let phones: Phones;
let count = 0;

before(async () => {
  parley = await Parley.start();
  phones = new Phones(await bareSdk(parley.dir), parley);
});

after(async () => {
  await phones?.close();
  await parley.stop();
});

const code = (expected: string) => (e: unknown) => (e instanceof phones.sdk.ParleyError && e.code === expected) || assert.fail(e as Error);
const withFiles = (files: Partial<HostFiles>): Host => ({ ...host, files: { ...host.files, ...files } });
const noMls: Host = { ...host, mls: undefined };

function photo(size = 200_000): { path: string; bytes: Buffer } {
  const [path, bytes] = [
    `${parley.dir}/photo ${count++}.PNG`,
    Buffer.concat([Buffer.from("89504e470d0a1a0a", "hex"), randomBytes(size - 8)]),
  ];
  writeFileSync(path, bytes);
  return { path, bytes };
}

function filesOf({ directory }: Phone): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) => /^parley-.*\./.test(name));
}

async function post(c: Client, id: string, media: string): Promise<Message> {
  await c.send(id, "photo", { media: [media] });
  return arrived(c, id, media);
}

async function arrived(c: Client, id: string, media: string): Promise<Message> {
  const find = async () => (await messages(c, id)).find((m) => m.media.includes(media));
  await eventually(async () => !!(await find()), true);
  return (await find())!;
}

test("addresses and paths are resolved without the URL class", () => {
  const socket = "wss://chat.example:8443/app/ws?region=eu&device=old";
  const address = new ServerAddress(socket);
  for (const url of ["/v1/media/a?b=c", "v1/media/a", "//cdn.example/a", "http://other.example/a"]) {
    assert.equal(address.resolve(url), new URL(url, socket.replace("ws", "http")).href);
  }
  assert.throws(() => address.resolve("file:///etc/hosts"), { code: "protocol" });
  assert.deepEqual(
    [
      ...new URL(
        address.socketUrl([
          ["device", "1"],
          ["name", "a&b=é \ud800"],
        ]),
      ).searchParams,
    ],
    [
      ["region", "eu"],
      ["device", "1"],
      ["name", "a&b=é \ufffd"],
    ],
  );
  for (const url of ["", "chat.example", "ftp://chat.example", "ws:///ws", "ws://a b/ws"])
    assert.throws(() => new ServerAddress(url), { code: "bad_request" });
  const path = "/data/a b/100% é#?.png";
  assert.deepEqual([fileURLToPath(fileUrlOf(path)), pathOf(pathToFileURL(path).href, ""), pathOf(path, "")], [path, path, path]);
  for (const bad of ["a.png", "content://media/1", "file:///%zz", "file:///a%00", undefined])
    assert.throws(() => pathOf(bad, ""), { code: "bad_request" });
  for (const type of ["text/html", "image/svg+xml", "../../x", "constructor"]) assert.equal(safeType(type).extension, "bin");
});

test("the Node host follows redirects, reports statuses, rejects a cut download, and encrypts an empty file", async (t) => {
  const server = createServer((request, response) => {
    if (request.url === "/file") response.writeHead(200, { "Content-Type": "text/plain" }).end("hello");
    else if (request.url === "/cut") response.writeHead(200, { "Content-Length": 10 }).write("half", () => response.destroy());
    else if (request.method === "PUT") request.resume().on("end", () => response.writeHead(413).end());
    else response.writeHead(302, { Location: request.url === "/moved" ? "/file" : "/loop" }).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const [{ files }, base, path] = [host, `http://127.0.0.1:${(server.address() as AddressInfo).port}`, parley.dir + "/download"];
  const transfer = { progress() {}, signal: new AbortController().signal };
  assert.deepEqual(
    [await files.download(base + "/moved", path, transfer), readFileSync(path, "utf8")],
    [{ status: 200, type: "text/plain" }, "hello"],
  );
  assert.deepEqual(
    [(await files.download(base + "/loop", path, transfer)).status, await files.upload(base, path, "text/plain", transfer)],
    [302, 413],
  );
  await assert.rejects(files.download(base + "/cut", path, transfer));
  const key = randomBytes(32);
  writeFileSync(path, "");
  await files.encrypt(path, path + ".sealed", key);
  assert.deepEqual(
    [await files.decrypt(path + ".sealed", path + ".opened", key), await files.decrypt(path, path + ".opened", key)],
    [true, false],
  );
});

describe("a client on a host", { concurrency: true }, () => {
  test("without MLS, it sends plain files by path and reports that encryption is unsupported", async () => {
    const unread = { ...withFiles({ read: () => assert.fail("a file entered the script") }), mls: undefined };
    const [ann, bob] = [
      await phones.online("ann1", { device: { name: "Ann's & phone" } }, unread),
      await phones.online("bob1", {}, unread),
    ];
    assert.equal((await ann.devices())[0]!.name, "Ann's & phone");
    await assert.rejects(ann.createDirect("bob1", { encrypted: true }), code("unsupported"));
    await assert.rejects(ann.encryption.linkCode(), code("unsupported"));
    const [{ id }, { path, bytes }] = [await ann.createGroup("Photos", ["bob1"]), photo()];
    const [sent, received]: [number[], number[]] = [[], []];
    const media = await ann.upload(id, { path: pathToFileURL(path).href }, { progress: (done) => sent.push(done) });
    const { seq } = await post(ann, id, media);
    await arrived(bob, id, media);
    const [file, same] = await Promise.all([bob.download(id, media), bob.download(id, media, { progress: (done) => received.push(done) })]);
    assert.deepEqual(
      [file.type, file.size, same, sent.at(-1), received.at(-1)],
      ["image/png", bytes.length, file, bytes.length, bytes.length],
    );
    assert.match(file.path, /\/parley-cache\/\w+\.png$/);
    assert.ok(readFileSync(file.path).equals(bytes));
    const fetched = async (url: string) => Buffer.from(await (await fetch(url)).arrayBuffer());
    assert.ok((await fetched(await bob.url(id, media))).equals(bytes));
    const pictures = [await ann.uploadPicture(bytes, { type: "image/png" }), await ann.uploadGroupPicture(id, { path })] as const;
    await Promise.all([ann.setProfile({ picture: pictures[0] }), ann.describe(id, { picture: pictures[1] })]);
    for (const picture of pictures) assert.ok((await fetched(await bob.pictureUrl(picture))).equals(bytes));
    assert.equal((await bob.forward(id, seq, (await bob.createDirect("ann1")).id)).media?.length, 1);
    assert.deepEqual(filesOf(ann), []);
    const other = await post(ann, id, await ann.upload(id, photo(100)));
    await arrived(bob, id, other.media[0]!);
    const deleted = await bob.download(id, other.media[0]!);
    await ann.deleteForEveryone(id, [other.seq]);
    await until("the deleted message's file is deleted", () => !existsSync(deleted.path));
    await assert.rejects(bob.download(id, other.media[0]!), code("no_media"));
    assert.ok(existsSync(file.path));
    await bob.close();
    assert.equal(filesOf(bob).length, 1);
    await assert.rejects(bob.download(id, media), code("closed"));
  });

  test("it exchanges encrypted files with a browser, forwards them, and deletes them with their message", async () => {
    const [ann, web] = [await phones.online("ann2"), (await new Device(parley, "web2").online()).c];
    const [{ id }, plain, mine, theirs] = [
      await ann.createDirect("web2", { encrypted: true }),
      await ann.createGroup("Plain", ["web2"]),
      photo(),
      photo(),
    ];
    const sent = await ann.upload(id, { path: mine.path });
    await post(ann, id, sent);
    await arrived(web, id, sent);
    assert.ok(Buffer.from(await (await fetch(await web.url(id, sent))).arrayBuffer()).equals(mine.bytes));
    await assert.rejects(ann.uploadGroupPicture(id, { path: mine.path }), phones.sdk.ParleyError);

    const media = await web.upload(id, theirs.bytes, { type: "text/html/../../x" });
    await post(web, id, media);
    const { seq } = await arrived(ann, id, media);
    const file = await ann.download(id, media);
    assert.deepEqual(
      [file.type, file.size, fileURLToPath(await ann.url(id, media))],
      ["application/octet-stream", theirs.bytes.length, file.path],
    );
    assert.ok(readFileSync(file.path).equals(theirs.bytes));
    const copy = await arrived(ann, plain.id, (await ann.forward(id, seq, plain.id)).media![0]!);
    const back = await arrived(ann, id, (await ann.forward(plain.id, copy.seq, id)).media![0]!);
    assert.equal(filesOf(ann).length, 1, "no temporary file is left");
    assert.ok(readFileSync((await ann.download(id, back.media[0]!)).path).equals(theirs.bytes));

    await web.deleteForEveryone(id, [seq]);
    await until("the decrypted file is deleted", () => !existsSync(file.path));
    await assert.rejects(ann.download(id, media), code("no_media"));
    await ann.logOut();
    assert.deepEqual(readdirSync(ann.directory), []);
  });

  test("it is linked from a browser with its history, and restores another phone's backup", async () => {
    const [web, bob] = [await new Device(parley, "ann3").online(), await new Device(parley, "bob3").online()];
    const { id } = await web.c.createDirect("bob3", { encrypted: true });
    const texts = Array.from({ length: 30 }, () => randomBytes(1_500).toString("hex")); // more than one chunk of age
    await web.say(id, ...texts);
    await readable(() => shown(bob.c, id), texts);
    const phone = await phones.online("ann3");
    const link = await phone.encryption.linkCode();
    await Promise.all([phone.encryption.awaitLink(), web.c.encryption.link(link)]);
    await readable(() => shown(phone, id), texts);
    const recovery = await phone.encryption.enableBackup();
    await Promise.all([phone.close(), web.c.close()]);
    for (const next of [await phones.online("ann3"), (await new Device(parley, "ann3").online()).c]) {
      await next.encryption.restore(recovery);
      await readable(() => shown(next, id), texts);
    }
    const again = await phones.open("ann3", { directory: phone.directory });
    assert.deepEqual([again.device, again.restored, await shown(again, id)], [phone.device, false, texts]);
  });

  test("downloads are limited, and what a killed process left is deleted", async () => {
    const directory = parley.dir + "/killed";
    mkdirSync(directory + "/parley-files/old", { recursive: true });
    writeFileSync(directory + "/parley-files/old/decrypted.png", "secret");
    mkdirSync(directory + "/files");
    writeFileSync(directory + "/files/notes.txt", "the app's own");
    const ann = await phones.online("ann4", { directory, fileBytesMax: 2_500 }, noMls);
    await eventually(() => filesOf(ann), []);
    const { id } = await ann.createGroup("Alone", []);
    const all: string[] = [];
    for (const size of [1_000, 1_000, 1_000, 3_000]) all.push((await post(ann, id, await ann.upload(id, photo(size)))).media[0]!);
    const paths: string[] = [];
    for (const i of [0, 1, 0, 2]) paths[i] = (await ann.download(id, all[i]!)).path;
    await eventually(() => paths.map(existsSync), [true, false, true]);
    const large = await ann.download(id, all[3]!);
    await eventually(() => [filesOf(ann).length, existsSync(large.path)], [1, true]);
    await ann.close();
    await assert.rejects(phones.open("bob4", { directory }, noMls), code("other_user"));
    await phones.sdk.eraseClient(host, { directory });
    assert.deepEqual(readdirSync(directory, { recursive: true }), ["files", "files/notes.txt"]);
  });

  test("bad input and faults give typed errors and leave no file", async () => {
    let download = host.files.download;
    let decrypt = host.files.decrypt;
    await assert.rejects(phones.open("ann5", { directory: "relative" }), code("bad_request"));
    const ann = await phones.online(
      "ann5",
      {},
      withFiles({ download: (...all) => download(...all), decrypt: (...all) => decrypt(...all) }),
    );
    const { id } = await ann.createGroup("Alone", [], { encrypted: true });
    for (const path of [parley.dir + "/missing", parley.dir, "relative.png"])
      await assert.rejects(ann.upload(id, { path }), code("bad_request"));
    await assert.rejects(ann.upload(id, photo(), { type: "a\r\nb: c" }), code("bad_request"));
    await assert.rejects(ann.download(id, "../x"), code("no_media"));
    const uploading = new AbortController();
    await assert.rejects(ann.upload(id, photo(), { signal: uploading.signal, progress: () => uploading.abort() }), { name: "AbortError" });
    const media = (await post(ann, id, await ann.upload(id, photo()))).media[0]!;

    const downloading = new AbortController();
    await assert.rejects(ann.download(id, media, { signal: downloading.signal, progress: () => downloading.abort() }), {
      name: "AbortError",
    });
    const faults: [string, HostFiles["download"]][] = [
      ["store_full", () => Promise.reject(Object.assign(new Error("no space"), { code: "ENOSPC" }))],
      ["network", () => Promise.reject(new Error("connection reset"))],
      ["unavailable", async () => ({ status: 503, type: "" })],
      ["no_media", (_, path) => host.files.write(path, randomBytes(100)).then(() => ({ status: 200, type: "" }))],
      ["too_large", (url, path, t) => host.files.download(url, path, { ...t, progress: (done) => t.progress(done, 2 ** 40) })],
    ];
    for (const [expected, fault] of faults) {
      download = fault;
      await assert.rejects(ann.download(id, media), code(expected));
    }
    download = host.files.download;
    decrypt = (from, to) => host.files.decrypt(from, to, randomBytes(32));
    await assert.rejects(ann.download(id, media), code("no_media"));
    await eventually(() => filesOf(ann), []);

    const started = new Promise<void>((resolve) => {
      download = (_url, _path, { signal }) =>
        new Promise((_, reject) => {
          signal.addEventListener("abort", () => reject(new Error("aborted")));
          resolve();
        });
    });
    await Promise.all([assert.rejects(ann.download(id, media), code("closed")), started.then(() => ann.close())]);
  });
});
