import { eraseClient } from "@parleychat/react-native";
import { files } from "../../src/files.ts";
import { nativeMls } from "../../src/mls.ts";
import { pickPhotos } from "../../src/photos.ts";
import { openDatabase } from "../../src/sqlite.ts";
import { codeOf, equal, online, open, pair, png, textsOf, until } from "./check.jsx";
import { callSync } from "./phone/loop.js";
import { localPath, phone, setAppState, setNetwork } from "./phone/state.js";

/** Returns the directories that have database files, without the accounts' names. */
const databaseDirectories = () => [
  ...new Set(
    callSync("list", phone.home)
      .filter((path) => /\.db/.test(path))
      .map((path) => path.replace(/\/[0-9a-f]{32}\/.*/, "")),
  ),
];

const bytesOf = (size) => Uint8Array.from({ length: size }, (_, i) => i * 7);

export const storageCases = {
  async "databases are outside backups, and erasing leaves none of their files"(setup) {
    for (const [os, hasStorageModule, directory] of [
      ["android", false, "no_backup/parley"],
      ["ios", true, "Library/Application Support/parley"],
      ["ios", false, "Library/Caches/parley"],
    ]) {
      Object.assign(phone, { os, hasStorageModule });
      await online(await open(setup, "ann", { account: "../Änn/\0" }));
      equal(databaseDirectories(), [directory]);
      equal(
        phone.warnings.some((text) => text.includes("native module is missing")),
        directory.includes("Caches"),
      );
      await eraseClient("../Änn/\0");
      equal(databaseDirectories(), []);
    }
  },

  async "each picked photo has one file, which logging out or erasing deletes"(setup) {
    const photos = () => callSync("list", phone.home).filter((path) => path.endsWith(".jpg"));
    const client = await online(await open(setup, "ann"));
    for (const end of [() => client.logOut(), () => eraseClient("ann")]) {
      const [{ file }] = await pickPhotos();
      equal([photos().length, await files.size(localPath(file.path))], [2, 5]);
      await end();
      equal(photos(), []);
    }
  },

  async "an account has one client and one user"(setup) {
    const [first, second] = await Promise.all([open(setup, "ann"), open(setup, "ann")]);
    equal([first.connection.status, first.device], ["stopped", second.device]);
    await online(second);
    equal(await codeOf(open(setup, "bob", { account: "ann" })), "other_user");
    equal([phone.appStates.listeners.size, phone.networks.listeners.size], [0, 0]);
    equal(await codeOf(open(setup, "ann", { account: 7 })), "bad_request");
    phone.os = "web";
    equal(await codeOf(open(setup, "ann")), "unsupported");
  },

  async "a token that never comes does not block the account"(setup) {
    const stuck = codeOf(open(setup, "ann", { token: () => new Promise(() => {}) }));
    await eraseClient("ann");
    equal(await stuck, "token");
    await online(await open(setup, "ann"));
  },

  async "the SQL driver rolls back, reports the first error, and recovers"({ home }) {
    const db = await openDatabase(`${home}/test.db`);
    const insert = (n) => ({ sql: "INSERT INTO t VALUES (?, ?)", params: [n, bytesOf(9).subarray(1, 3)] });
    await db.run([{ sql: "CREATE TABLE t (n INTEGER PRIMARY KEY, b BLOB)", params: [] }, insert(1)]);
    equal(/UNIQUE constraint/.test(await codeOf(db.run([insert(2), insert(1)]))), true);
    for (let i = 0; i < 100; i++) equal(await db.query(`SELECT ${i}`, []), [[i]]); // more than it keeps prepared
    await db.run([insert(2 ** 53 - 1)]);
    equal(
      (await db.query("SELECT n, b FROM t", [])).map(([n, b]) => [n, ...b]),
      [
        [1, 7, 14],
        [2 ** 53 - 1, 7, 14],
      ],
    );
    await db.close();
  },

  async "an encrypted file goes by path, and its faults have codes"(setup) {
    const { ann, bob, id } = await pair(setup, { encryption: true });
    const path = `${phone.home}/cache/100% #1?.jpg`;
    await files.write(path, bytesOf(3000));
    const media = await ann.upload(id, { path });
    await ann.send(id, { kind: "image", data: bytesOf(2) }, { media: [media] });
    await until(async () => (await bob.messages(id)).items.some((item) => item.media?.length > 0));
    phone.diskFull = true;
    equal(await codeOf(bob.download(id, media)), "store_full");
    phone.diskFull = false;
    await files.remove(`${phone.home}/cache/parley`); // as the system may
    const file = await bob.download(id, media);
    equal([file.type, [...(await files.read(file.path))]], ["image/jpeg", [...bytesOf(3000)]]);
    equal(await files.decrypt(path, `${path}.plain`, bytesOf(32)), false);
    equal(await codeOf(files.read(`${path}.plain`)), "ENOENT");
    const stop = new AbortController();
    stop.abort("cancelled");
    equal(await codeOf(ann.upload(id, { path }, { signal: stop.signal })), "cancelled");
  },

  async "a large file goes in pieces, and a download continues a file"(setup) {
    const { ann, bob, id } = await pair(setup);
    const [path, bytes] = [`${phone.home}/cache/large`, bytesOf(1_000_001)];
    await files.write(path, bytes);
    const media = await ann.upload(id, { path });
    await ann.send(id, "file", { media: [media] });
    await until(async () => (await bob.messages(id)).items.some((item) => item.media?.length > 0));
    await files.write(path, bytes.slice(0, 999_000));
    const reports = [];
    const transfer = { signal: new AbortController().signal, progress: (...report) => reports.push(report) };
    equal((await files.download(await bob.url(id, media), path, transfer, 999_000)).status, 206);
    equal(reports.at(-1), [bytes.length, bytes.length]);
    equal([...(await files.read(path)).slice(998_000)], [...bytes.slice(998_000)]);
  },

  async "with the default options, a chat goes on after the peer turns encryption on"(setup) {
    const { ann, bob, id } = await pair(setup, { encryption: undefined });
    await bob.describe(id, { encrypted: true });
    await bob.send(id, "secret");
    await until(async () => (await textsOf(ann, id)).includes("secret"));
    await ann.send(id, "answer");
    await until(async () => (await textsOf(bob, id)).includes("answer"));
  },

  async "without the Turbo Module, as in Expo Go, the app is warned and can pass its own"(setup) {
    const mls = nativeMls();
    phone.hasMlsModule = false;
    const ann = await online(await open(setup, "ann", { encryption: undefined }));
    equal(await codeOf(ann.createGroup("Secret", [], { encrypted: true })), "unsupported");
    await open(setup, "ann", { encryption: false });
    const bob = await online(await open(setup, "bob", { mls, encryption: true }));
    equal(await codeOf(bob.encryption.account()), "no error");
    equal(phone.warnings.splice(0).filter((text) => /MLS module is missing/.test(text)).length, 1);
  },

  async "in the background, where Android fires no timers, the app sends its outbox and confirms nothing"(setup) {
    const { ann, bob, id } = await pair(setup);
    setAppState("inactive");
    await ann.send(id, "last words");
    equal(ann.connection.status, "online");
    setAppState("background");
    await until(() => ann.connection.paused && ann.connection.status === "offline");
    await until(async () => (await textsOf(bob, id)).length === 1);
    await bob.send(id, "asleep?");
    await until(async () => (await textsOf(bob, id)).length === 2);
    const { last } = bob.conversation(id);
    equal((await bob.members(id)).find(({ user }) => user === ann.user).delivered < last, true);
    setAppState("active");
    await until(() => bob.conversation(id).tick(last) === "delivered");
    equal(await textsOf(ann, id), ["last words", "asleep?"]);
  },

  async "a message that enters the outbox in the background is sent as background work"(setup) {
    const { ann, bob, id } = await pair(setup);
    setAppState("background");
    await until(() => ann.connection.paused);
    equal(phone.work, []);
    await ann.send(id, "late");
    await until(() => phone.work.length === 2 && ann.connection.paused);
    equal(phone.work, ["begin", "end"]);
    await until(async () => (await textsOf(bob, id)).length === 1);
  },

  async "a client that opens in the background is paused"(setup) {
    setAppState("background");
    const ann = await open(setup, "ann");
    await until(() => ann.connection.paused);
    setNetwork("CELLULAR");
    setAppState("active");
    await online(ann);
  },

  async "a file can be uploaded as soon as the photo picker returns"(setup) {
    const { ann, id } = await pair(setup);
    setAppState("background");
    await until(() => ann.connection.paused && ann.connection.status === "offline");
    setAppState("active");
    equal(await codeOf(ann.upload(id, png, { type: "image/png" })), "no error");
  },

  async "a connection that died with its network is checked at once, and replaced"(setup) {
    const ann = await online(await open(setup, "ann"));
    const { reconnect } = ann;
    let checks = 0;
    ann.reconnect = () => {
      checks++;
      reconnect.call(ann);
    };
    for (const type of ["WIFI", "NONE", "CELLULAR", "CELLULAR"]) setNetwork(type);
    equal(checks, 1);
    await until(() => phone.sockets === 2);
    await online(ann);
  },
};
