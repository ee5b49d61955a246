// End-to-end encryption, against the real server.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { renameSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { encryption, MemoryEncryptionStore } from "../src/encryption.js";
import { MlsError } from "../src/encryption/mls-errors.js";
import { Mls } from "../src/encryption/mls.js";
import { MemoryStore } from "../src/index.js";
import { fromHex } from "../src/wire/bytes.js";
import { marshal, unmarshal } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { agree, Device, messages, shown, wasm } from "./encrypted.js";
import { record } from "./fake.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> => readable(() => shown(d.c, id), want);
const inPlaintext = (d: Device): wire.Request[] =>
  d.requests.filter((q) => q.send?.text || q.edit?.text || q.react?.emoji || q.send?.metadata);

async function pair(name: string): Promise<[Device, Device, string]> {
  const [ann, bob] = [await device("ann-" + name), await device("bob-" + name)];
  const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
  await ann.say(id, "first");
  await reads(bob, id, ["first"]);
  return [ann, bob, id];
}

describe("encryption", { concurrency: 4 }, () => {
  for (const subprotocol of ["proto", "json"] as const) {
    test(`a direct conversation over ${subprotocol}: order, counts, receipts, previews, limits`, async () => {
      const [ann, bob] = [
        await new Device(parley, "ann-" + subprotocol).online({ subprotocol }),
        await new Device(parley, "bob-" + subprotocol).online({ subprotocol }),
      ];
      const { id, encrypted } = await ann.c.createDirect(bob.user, { encrypted: true });
      assert.ok(encrypted);
      const all = Array.from({ length: 100 }, (_, i) => `${i} 👋🏽`);
      await ann.say(id, ...all);
      await ann.c.send(id, "last", { metadata: { a: 1 }, mentions: [bob.user], replyTo: 2 });
      await reads(bob, id, [...all, "last"]);
      const last = (await messages(bob.c, id)).at(-1)!;
      assert.deepEqual([last.metadata, last.mentions, last.replyTo], [{ a: 1 }, [bob.user], 2]);
      await eventually(() => [bob.c.conversation(id)!.unread, bob.c.conversation(id)!.mentions], [101, 1]);
      assert.equal((await bob.c.list()).conversations[0]!.preview!.text, "last");
      await bob.c.markRead(id, last.seq - 1);
      await eventually(
        () => [ann.c.conversation(id)!.tick(last.seq - 1), ann.c.conversation(id)!.tick(last.seq), bob.c.conversation(id)!.unread],
        ["read", "delivered", 1],
      );
      await assert.rejects(ann.c.send(id, "x".repeat(ann.c.bodyMax - 10)), { code: "too_large" });
      assert.deepEqual(inPlaintext(ann), []);
      await agree(id, ann, bob);
    });
  }

  test("edits, reactions and deletions reach an offline device, and plaintext leaves the stores", async () => {
    const [ann, bob, id] = await pair("amend");
    await ann.say(id, "marker-offline", "marker-hidden", "marker-live");
    await reads(bob, id, ["first", "marker-offline", "marker-hidden", "marker-live"]);
    assert.match(await bob.stored(), /marker-offline/);
    await bob.c.react(id, 2, "👍");
    await ann.c.deleteForEveryone(id, [5]);
    await bob.c.markRead(id);
    await bob.c.deleteForMe(id, [4]);
    await bob.c.close();
    await ann.say(id, "typo");
    await ann.c.edit(id, 6, "fixed");
    await ann.c.edit(id, 6, "fixed");
    await ann.c.react(id, 2, "👍");
    await ann.c.deleteForEveryone(id, [3]);
    await ann.c.setTimer(id, 3600);
    await bob.online();
    await reads(bob, id, ["first", "<deleted>", "<deleted>", "fixed"]);
    assert.deepEqual(
      (await bob.c.edits(id, 6)).map((e) => e.text),
      ["typo", "fixed"],
    );
    for (const d of [ann, bob])
      await eventually(async () => (await messages(d.c, id))[0]!.reactions.map((r) => [r.emoji, r.count, r.mine]), [["👍", 2, true]]);
    await eventually(async () => /marker-/.test(await bob.stored()), false);
    assert.equal(bob.c.conversation(id)!.unread, 1);
    await assert.rejects(bob.c.edit(id, 6, "mine"), { code: "not_allowed" });
    await bob.c.react(id, 2, "");
    await eventually(async () => (await messages(ann.c, id))[0]!.reactions.map((r) => r.users), [[ann.user]]);
    assert.deepEqual([...inPlaintext(ann), ...inPlaintext(bob)], []);
  });

  test("attachments are encrypted, and only safe types keep their type", async () => {
    const [ann, bob, id] = await pair("files");
    const media = [
      await ann.c.upload(id, new Blob(["picture"], { type: "image/png" })),
      await ann.c.upload(id, new Blob(["<script>"], { type: "text/html" })),
    ];
    await ann.c.send(id, "files", { media });
    await reads(bob, id, ["first", "files"]);
    assert.deepEqual((await messages(bob.c, id))[1]!.media, media);
    const blobs = await Promise.all(media.map(async (m) => (await fetch(await bob.c.url(id, m))).blob()));
    assert.deepEqual(await Promise.all(blobs.map(async (b) => [b.type, await b.text()])), [
      ["image/png", "picture"],
      ["application/octet-stream", "<script>"],
    ]);
    const plain = await parley.online(bob.user);
    assert.doesNotMatch(await (await fetch(await plain.url(id, media[0]!))).text(), /picture/);
    for (const call of [plain.send(id, "x"), plain.react(id, 2, "👍"), plain.edit(id, 2, "x"), plain.upload(id, new Uint8Array(1))])
      await assert.rejects(call, { code: "encrypted" });
  });

  test("a group: invitation with nobody online, a second device, verification, revocation, removal", async () => {
    strictTest();
    const [ann, bob, cem] = [await device("ann-group"), await device("bob-group"), await device("cem-group")];
    const { id } = await ann.c.createGroup("g", [bob.user], { encrypted: true });
    await ann.say(id, "one");
    const { code } = await ann.c.invite(id);
    await Promise.all([ann.c.close(), bob.c.close()]);
    await cem.c.join(code);
    await cem.say(id, "two");
    await Promise.all([ann.online(), bob.online()]);
    await reads(ann, id, ["one", "two"]);
    await agree(id, ann, bob, cem);
    const safety = (await ann.c.encryption.safetyNumber(id, bob.user))!;
    await ann.c.encryption.verify(id, bob.user, (await bob.c.encryption.safetyNumber(id, ann.user))!.number);
    assert.deepEqual(await ann.c.encryption.safetyNumber(id, bob.user), { ...safety, verified: true });

    const events = record(ann.c, "encryption");
    const token = parley.token(bob.user);
    const phone = await new Device(parley, bob.user).online({ token: () => token });
    await agree(id, ann, bob, cem, phone);
    await ann.say(id, "three");
    await reads(phone, id, ["<history>", "<history>", "three"]);
    assert.deepEqual(
      (await ann.c.encryption.status(id)).notices.map((n) => n.user),
      [bob.user],
    );
    assert.ok(events.length > 0 && !(await ann.c.encryption.safetyNumber(id, bob.user))!.verified);
    await assert.rejects(ann.c.encryption.verify(id, bob.user, safety.number), { code: "too_late" });

    await bob.c.revoke(phone.c.device);
    await ann.c.removeMembers(id, [cem.user]);
    await ann.say(id, "four");
    await reads(bob, id, ["one", "two", "three", "four"]);
    assert.equal((await ann.c.encryption.safetyNumber(id, bob.user))!.number, safety.number);
    assert.equal(await ann.c.encryption.safetyNumber(id, cem.user), undefined);
  });

  test("a lazy client publishes its keys after its first sync, also if the first load fails", async () => {
    const ann = await device("ann-lazy");
    const bob = new Device(parley, "bob-lazy");
    let loads = 0;
    const lazy = async () => (++loads === 1 ? Promise.reject(new Error("offline")) : encryption({ wasm, store: bob.keys }));
    await bob.open({ encryption: lazy });
    assert.equal(loads, 0);
    await until("keys", () => bob.requests.some((q) => q.publishKeys?.lastResort.length));
    const { id } = await bob.c.createDirect(ann.user);
    await bob.say(id, "plain");
    await bob.c.close();
    await ann.c.describe(id, { encrypted: true });
    await ann.say(id, "offline");
    await bob.open({ encryption: lazy });
    await bob.say(id, "before the sync");
    await reads(bob, id, ["plain", "offline", "before the sync"]);
    assert.deepEqual(new Set(inPlaintext(bob).map((q) => q.send?.text)), new Set(["plain"]));
  });

  test("lost replies and lost stores duplicate nothing", async () => {
    strictTest();
    const [ann, bob, id] = await pair("lost");
    let losses = 2;
    ann.loses = (m) => !!m.sent && losses-- > 0;
    await ann.say(id, "a", "a", "b");
    await ann.c.close();
    ann.store = new MemoryStore(); // the keys keep the device and the history
    await ann.online();
    await reads(ann, id, ["first", "a", "a", "b"]);
    ann.loses = (m) => !!m.sent;
    await ann.c.send(id, "c");
    await reads(bob, id, ["first", "a", "a", "b", "c"]);
    await ann.c.close();
    [ann.keys, ann.loses] = [new MemoryEncryptionStore(), () => false];
    await ann.online();
    await ann.say(id, "d");
    await reads(bob, id, ["first", "a", "a", "b", "c", "d"]);
    await agree(id, ann, bob);
  });

  test("handshakes travel as files, and expired plaintext leaves the store", async () => {
    const [ann, bob] = [await device("ann-parts"), await device("bob-parts")];
    await Promise.all([ann.c.close(), bob.c.close()]);
    ann.incoming = (m) => [{ ...m, welcome: m.welcome && { ...m.welcome, frameMax: 800 } }];
    await ann.online();
    const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
    await ann.say(id, "marker");
    const { welcome, tree } = ann.requests.find((q) => q.commit)!.commit!.handshake!;
    assert.ok(welcome!.media.length > 0 && tree!.media.length > 0);
    await bob.online();
    await reads(bob, id, ["marker"]);
    // The shortest timer is an hour, so the test adds the push.
    bob.incoming = (m) =>
      m.message ? [m, { replyTo: 0, expired: { conversation: m.message.conversation, version: 0, ranges: [{ from: 2, to: 2 }] } }] : [m];
    await ann.say(id, "later");
    await reads(bob, id, ["later"]);
    assert.doesNotMatch(await bob.stored(), /marker/);
  });

  test("a former member who is added again before any commit misses nothing", async () => {
    strictTest();
    const [ann, bob] = [await device("ann-again"), await device("bob-again")];
    const { id } = await ann.c.createGroup("g", [bob.user], { encrypted: true });
    await ann.say(id, "marker");
    await reads(bob, id, ["marker"]);
    await bob.c.leave(id);
    await bob.c.close();
    bob.store = new MemoryStore();
    await bob.online();
    await eventually(async () => /marker/.test(await bob.stored()), false);
    await bob.c.close();
    await ann.c.addMembers(id, [bob.user]);
    await ann.say(id, "back");
    await bob.online();
    await readable(async () => (await shown(bob.c, id)).at(-1), "back");
  });

  test("a blocker rejoins after unblocking", async () => {
    const [ann, bob, id] = await pair("block");
    await bob.c.block(ann.user, true);
    const phone = await device(ann.user);
    await phone.say(id, "unseen");
    await bob.c.block(ann.user, false);
    await bob.say(id, "back");
    await ann.say(id, "seen");
    await reads(bob, id, ["first", "back", "seen"]);
    await reads(ann, id, ["first", "unseen", "back", "seen"]);
  });

  test("garbage is one unreadable message, and a bad commit resets the group", async () => {
    const [ann, bob, id] = await pair("bad");
    ann.outgoing = (q) => q.send?.data.fill(7, q.send.data.length - 8);
    await ann.say(id, "garbled");
    await reads(bob, id, ["first", "<invalid>"]);
    ann.outgoing = () => {};
    await ann.say(id, "clean"); // Ann commits if she has read the garbage, and that must not add the phone
    const phone = new Device(parley, ann.user);
    phone.outgoing = (q) => q.commit?.handshake?.commit?.data.fill(7, 100);
    await phone.online();
    await eventually(
      async () => (await bob.c.history(id)).items.some((i) => i.type === "message" && i.event?.type === "encryption_reset"),
      true,
    );
    await ann.say(id, "again");
    await readable(async () => (await shown(bob.c, id)).at(-1), "again");
    await agree(id, ann, bob, phone);
  });

  test("an epoch ends after 1,000 own messages, or 30 days", async () => {
    const [ann, bob, id] = await pair("rotate");
    const epoch = async () => (await ann.c.encryption.status(id)).epoch;
    const first = await epoch();
    const all = Array.from({ length: 1_010 }, (_, i) => String(i));
    const events = record(bob.c, "messages");
    for (let i = 0; i < all.length; i += 101) await ann.say(id, ...all.slice(i, i + 101));
    await eventually(
      () =>
        events.flatMap((e) => (e.type === "messages" ? e.items : [])).flatMap((i) => (i.type === "message" && i.seq > 2 ? [i.text] : [])),
      all,
    );
    assert.equal(await epoch(), first + 1);

    await ann.c.close();
    let commits = 0;
    ann.outgoing = (q) => void (commits += Number(!!q.commit));
    ann.incoming = (m) => [m.group && commits === 0 ? { ...m, group: { ...m.group, now: m.group.now + 31 * 86_400e6 } } : m];
    await ann.online();
    await ann.say(id, "later");
    assert.equal(await epoch(), first + 2);
    await agree(id, ann, bob);
  });

  test("erased members block nothing", async () => {
    const [ann, bob, direct] = await pair("erased");
    const cem = await device("cem-erased");
    const { id } = await ann.c.createGroup("g", [bob.user, cem.user], { encrypted: true });
    await ann.say(id, "one");
    await cem.c.close();
    await bob.say(id, "two");
    await bob.c.close();
    await (await parley.online("dan-erased")).close(); // has no keys
    const waiting = [
      (await ann.c.createDirect("dan-erased", { encrypted: true })).id,
      (await ann.c.createGroup("w", ["dan-erased"], { encrypted: true })).id,
    ];
    for (const w of waiting) {
      await ann.c.send(w, "queued");
      await eventually(async () => (await ann.c.encryption.status(w)).waitingFor, ["dan-erased"]);
    }
    for (const user of [bob.user, "dan-erased"]) await parley.admin("DELETE", "users/" + user);
    await eventually(() => waiting.map((w) => ann.c.drafts(w).map((d) => d.error?.code)), [["unknown_user"], []]);
    await eventually(() => [ann.c.conversation(direct)!.peer!.user, ann.c.conversation(id)!.size], ["", 2]);
    await ann.c.send(direct, "nobody");
    await eventually(() => ann.c.drafts(direct).map((d) => d.error?.code), ["unknown_user"]);
    await reads(ann, direct, ["first"]);
    await ann.say(id, "three");
    assert.equal(await ann.c.encryption.safetyNumber(id, bob.user), undefined);
    await cem.online();
    await readable(async () => (await shown(cem.c, id)).filter((t) => t !== "two" && t !== "<deleted>"), ["one", "three"]);
    await eventually(async () => /(bob|dan)-erased/.test(await ann.stored()), false);
  });

  test("a conversation that the server drops and lists again as unencrypted gets no plaintext", async () => {
    strictTest();
    const [ann, , id] = await pair("denied");
    await ann.c.close();
    // The layer asks for the state of a dropped conversation, and the reply would list it again.
    ann.incoming = (m) => (m.state ? [] : [m.syncPage ? { ...m, syncPage: { ...m.syncPage, states: [], authoritative: true } } : m]);
    await ann.online();
    assert.equal(ann.c.conversation(id), undefined);
    await ann.c.close();
    ann.incoming = (m) => [m.state ? { ...m, state: { ...m.state, encryptedSince: 0 } } : m];
    let loads = 0;
    await ann.open({
      encryption: async () => (++loads === 1 ? Promise.reject(new Error("offline")) : encryption({ wasm, store: ann.keys })),
    });
    await ann.say(id, "secret");
    assert.deepEqual(inPlaintext(ann), []);
  });

  test("without a key, only a file from before encryption is fetched from the server", async () => {
    const [ann, bob] = [await device("ann-lostkey"), await device("bob-lostkey")];
    const { id } = await ann.c.createDirect(bob.user);
    const send = async (text: string) => {
      const media = await ann.c.upload(id, new Blob([text]));
      await ann.c.send(id, text, { media: [media] });
      await eventually(() => ann.c.drafts(id), []);
      return media;
    };
    const early = await send("early");
    await ann.c.describe(id, { encrypted: true });
    const late = await send("late");
    await reads(ann, id, ["early", "late"]);
    await ann.c.close();
    ann.keys = new MemoryEncryptionStore();
    await ann.online();
    await assert.rejects(ann.c.url(id, late), { code: "no_media", message: /no key/ });
    assert.equal(await (await fetch(await ann.c.url(id, early))).text(), "early");
  });

  test("a file whose key the server had deleted is not fetched as an unencrypted one", async () => {
    const [ann, bob, id] = await pair("keyless");
    const media = await ann.c.upload(id, new Blob(["picture"]));
    await ann.c.send(id, "file", { media: [media] });
    await reads(bob, id, ["first", "file"]);
    await bob.c.markRead(id);
    await bob.c.deleteForMe(id, [3]);
    await assert.rejects(bob.c.url(id, media), { code: "no_media" });
  });

  test("a client that stops at any write of its keys loses and duplicates nothing", async () => {
    strictTest();
    const bob = await device("bob-killed");
    const ann = new Device(parley, "ann-killed");
    await ann.open({ encryption: undefined as never });
    await until("online", () => ann.c.connection.status === "online");
    await ann.c.close();
    const { id } = await bob.c.createDirect(ann.user, { encrypted: true });
    const sent: string[] = [];
    // Each life ends one step later: before a write, and then after it.
    for (let step = 0, stopped = true; stopped; step++) {
      const keys = ann.keys;
      let writes = 0;
      stopped = false;
      await ann.open({
        encryption: encryption({
          wasm,
          store: {
            open: () => keys.open(),
            read: (...range) => keys.read(...range),
            close: () => keys.close(),
            erase: () => keys.erase(),
            async write(changes) {
              if (writes++ < step >> 1) return keys.write(changes);
              if (step % 2) await keys.write(changes);
              stopped = true;
              throw Object.assign(new Error("stopped"), { code: "replaced" });
            },
          },
        }),
      });
      await ann.c.send(id, `a${step}`).then(
        () => sent.push(`a${step}`),
        () => {},
      );
      await bob.c.send(id, `b${step}`);
      await until("a stop", () => stopped || (ann.c.drafts(id).length === 0 && bob.c.drafts(id).length === 0));
      await ann.c.close();
      stopped ||= step < 12;
    }
    await ann.online();
    await eventually(() => bob.c.drafts(id), []);
    await readable(async () => (await shown(bob.c, id)).filter((t) => sent.includes(t!)), sent);
    const all = await shown(bob.c, id);
    assert.ok(new Set(all).size === all.length && !all.some((t) => t!.startsWith("<")), all.join());
    await reads(ann, id, all as string[]);
    await agree(id, ann, bob);
  });
});

test("a device whose own commit is invalid resets the group", async (t) => {
  const [ann, bob] = [await device("ann-own"), await device("bob-own")];
  const { id } = await ann.c.createGroup("g", [bob.user], { encrypted: true });
  await ann.say(id, "before");
  await reads(bob, id, ["before"]);
  const cem = await device("cem-own");
  await cem.c.close();
  const commit = Object.getOwnPropertyDescriptor(Mls.prototype, "commit")!.value as Mls["commit"];
  t.mock.method(Mls.prototype, "commit", function (this: Mls, ...args: Parameters<Mls["commit"]>) {
    if (args[1].type === "commit") throw new MlsError("invalid", "the tree has an unusable key");
    return commit.apply(this, args);
  });
  await ann.c.addMembers(id, [cem.user]);
  await ann.say(id, "after");
  await reads(bob, id, ["before", "after"]);
  assert.equal(ann.requests.findLast((q) => q.commit)!.commit!.handshake!.type, wire.HANDSHAKE_CREATE);
  assert.ok((await bob.c.history(id)).items.some((i) => i.type === "message" && i.event?.type === "encryption_reset"));
});

test("a later message cannot replace the file of an earlier one", async (t) => {
  const [ann, bob, id] = await pair("swap");
  const [real, other] = [await ann.c.upload(id, new Blob(["real"])), await bob.c.upload(id, new Blob(["other"]))];
  await ann.c.send(id, "real", { media: [real] });
  await reads(bob, id, ["first", "real"]);
  const encrypt = Object.getOwnPropertyDescriptor(Mls.prototype, "encrypt")!.value as Mls["encrypt"];
  t.mock.method(Mls.prototype, "encrypt", function (this: Mls, conversation: string, plaintext: Uint8Array) {
    const content = unmarshal("Content", plaintext);
    return encrypt.call(this, conversation, marshal("Content", { ...content, files: [{ ...content.files[0]!, media: fromHex(real) }] }));
  });
  await bob.c.send(id, "other", { media: [other] });
  await reads(ann, id, ["first", "real", "<invalid>"]);
  ann.outgoing = (q) => q.download?.media.set(fromHex(other)); // as a server that serves the other file
  await assert.rejects(ann.c.url(id, real), { code: "no_media" });
});

test("after a restore the group is reset, and what the backup has stays readable", async () => {
  const [ann, bob, id] = await pair("restore");
  const run = (...args: string[]) => execFileSync(parley.dir + "/parley", ["backup", ...args], { stdio: "pipe" });
  run("create", parley.dir + "/backup", "--data", parley.dir + "/data");
  await ann.say(id, "lost");
  await parley.end();
  run("restore", parley.dir + "/backup", parley.dir + "/restored");
  execFileSync("sh", ["-c", "cp -n data/*.key data/*.json restored/ 2>/dev/null; true"], { cwd: parley.dir });
  renameSync(parley.dir + "/data", parley.dir + "/old");
  renameSync(parley.dir + "/restored", parley.dir + "/data");
  await parley.run();
  await until("restored", () => ann.c.drafts(id)[0]?.error?.code === "restored");
  await ann.c.resend(ann.c.drafts(id)[0]!);
  await bob.say(id, "new");
  for (const d of [ann, bob]) await readable(async () => (await shown(d.c, id)).sort(), ["first", "lost", "new"]);
  assert.ok([...ann.requests, ...bob.requests].filter((q) => q.commit?.handshake?.type === wire.HANDSHAKE_CREATE).length >= 2);
});
