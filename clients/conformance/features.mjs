// What the shared scenarios do not cover, or cover only in their long form. Here, the long form has larger photos and texts.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { strictly } from "../../web/test/strict.mjs";
import { patience } from "../js/scenario/wait.mjs";
import { mockFcm } from "./fcm.mjs";
import { direct, eventually, group, holds, knows, long, randomPhoto, reaches, rejects, textOf, written } from "./lab.mjs";

const pair = (lab, encryption = false) => Promise.all(["ann", "bob"].map((user) => lab.online(user, { encryption })));

/** Sends random bytes as a photo, from a file whose name needs quoting. Returns the bytes. */
async function sendPhoto(lab, client, id, size = long ? 300_000 : 20_000) {
  const bytes = randomPhoto(size);
  const path = join(lab.directory, `${randomBytes(4).toString("hex")} it's "100%" #1?.jpg`);
  writeFileSync(path, bytes);
  const media = await client.upload(id, { path }, { type: "image/jpeg" });
  await client.send(id, { kind: "image", data: Buffer.from("caption") }, { media: [media] });
  return bytes;
}

async function assertPhoto(client, message, bytes) {
  assert.equal(message.kind, "image");
  assert.equal(String(message.data), "caption");
  const file = await client.download(message.conversation, message.media[0]);
  assert.deepEqual([file.type, file.size], ["image/jpeg", bytes.length]);
  assert.ok(readFileSync(file.path).equals(bytes), "the downloaded file differs from the uploaded one");
}

async function attachments(lab, ann, bob) {
  const [plain, secret] = [await group(ann, bob), await group(ann, bob, true)];
  const photos = [await sendPhoto(lab, ann, plain), await sendPhoto(lab, ann, secret)];
  const [[first], [second]] = [await holds(bob, plain, ["<image>"]), await holds(bob, secret, ["<image>"])];
  await assertPhoto(bob, first, photos[0]);
  await assertPhoto(bob, second, photos[1]);

  await bob.forward(plain, first.seq, secret);
  await bob.forward(secret, second.seq, plain);
  for (const [id, photo] of [
    [secret, photos[0]],
    [plain, photos[1]],
  ]) {
    const [, copy] = await holds(ann, id, ["<image>", "<image>"]);
    assert.equal(copy.forwarded, true);
    await assertPhoto(ann, copy, photo);
  }
  await rejects(ann.upload(plain, { path: join(lab.directory, "missing.jpg") }), "bad_request");
  await rejects(bob.download(plain, "0".repeat(32)), "no_media", "bad_request");
}

/** The position follows the frames, as on a phone, and the SDK overwrites it in place. */
async function videoPosition(lab) {
  const [ann, bob] = await pair(lab);
  const id = await direct(ann, bob);
  const frames = Buffer.concat([Buffer.from("sizemdat"), randomBytes(20_000)]);
  frames.writeUInt32BE(frames.length);
  const video = (place) => Buffer.concat([frames, Buffer.from(`\0\0\0\x22moov\0\0\0\x08mvhd${place.padEnd(18)}`), frames]);
  const path = join(lab.directory, "lake.mp4");
  writeFileSync(path, video("+48.1372+011.5756/"));
  await ann.sendFile(id, path);
  const [message] = await holds(bob, id, ["<video>"]);
  const file = await bob.download(id, message.media[0]);
  assert.ok(readFileSync(file.path).equals(video("")), "the video must lose its position, and nothing else");
}

const oddTexts = [
  "👩‍👩‍👧‍👦 🇺🇦 𝒳",
  "a\0b",
  `'); DROP TABLE messages; -- "quoted" \\ \`\${x}\` %s`,
  "\u202eשלום مرحبا\u202c",
  "line\nbreak\r\n\t\u2028\u2029",
  "\ufeffe\u0301 é",
  '{"$b":[0,1]}',
  "0012",
  "é🙂x".repeat(long ? 7000 : 1500),
];

async function text(lab) {
  const [ann, bob] = await pair(lab);
  const id = await direct(ann, bob);
  const metadata = { "clé 🙂": ["\0", 1.5, { deep: true }] };
  const bytes = Buffer.from(Array.from({ length: 9000 }, (_, i) => i % 256));
  await ann.pause();
  for (const odd of oddTexts) assert.equal((await ann.send(id, odd, { metadata })).text, odd);
  await ann.send(id, { kind: "document", data: bytes });
  await rejects(ann.send(id, "x".repeat(70_000)), "too_large");
  await ann.close();
  await lab.open("ann"); // sends them from its stored outbox

  const check = async (client) => {
    const messages = await holds(client, id, [...oddTexts, "<document>"]);
    assert.deepEqual(messages[0].metadata, metadata);
    assert.deepEqual(messages.at(-1).data, bytes);
    assert.match(messages[0].stream, /^\d+$/);
    assert.ok(Math.abs(messages[0].at - Date.now()) < 86_400_000, `the time ${messages[0].at} is not in milliseconds`);
  };
  await check(bob);
  await bob.close();
  await (await lab.stage()).do({ stage: "refuse", actor: "bob", ms: 3_600_000 });
  await check(await lab.open("bob"));
}

async function streamedReply(lab) {
  const [ann, bob] = await pair(lab);
  const id = await direct(ann, bob);
  await bob.watch([id]);
  const seq = await ann.replyStart(id);
  const shown = () => {
    const message = bob.seen.flatMap((event) => written(event.items ?? [])).findLast((m) => m.seq === seq);
    return [message?.text, message?.streaming ?? false];
  };
  await ann.replyAppend("Once ");
  await eventually("the first part shows", shown, ["Once ", true]);
  await ann.replyAppend("upon 🙂");
  await eventually("the reply grows", shown, ["Once upon 🙂", true]);
  await ann.replyFinish();
  await eventually("the reply is finished", shown, ["Once upon 🙂", false]);
  await holds(bob, id, ["Once upon 🙂"]);
}

async function pushWhilePaused(lab) {
  const fcm = await mockFcm(lab);
  await lab.stage([...fcm.flags, "--notify-after", "200ms", "--notify-interval", "200ms", "--notify-unread-after", "0"]);
  const [ann, bob] = await pair(lab);
  const id = await direct(ann, bob);
  await rejects(bob.push.set({ provider: "apns", address: "ab".repeat(32) }), "unsupported");
  await bob.push.set({ provider: "fcm", address: "bobs-phone", dataOnly: true });
  assert.deepEqual((await bob.push.settings()).registered, { provider: "fcm", address: "bobs-phone", hidePreview: false, dataOnly: true });

  await bob.send(id, "leaving");
  await bob.pause(patience); // if "leaving" were stored after Ann's message, it would confirm that one
  await reaches(bob, "offline");
  await bob.reconnect(); // as after a network change: it must stay paused
  await ann.send(id, "lunch? 🍕");
  const pushed = async (type) => {
    const find = () => fcm.messages.find(({ data }) => JSON.parse(data.parley).type === type && JSON.parse(data.parley).seq > 0);
    await eventually(`a ${type} is pushed`, () => find() !== undefined);
    return lab.actor.call(undefined, "notificationOf", [JSON.stringify(find().data)]);
  };
  const shown = await pushed("message");
  const { seq } = await sent(ann, id, "lunch? 🍕");
  assert.deepEqual(
    [shown.action, shown.conversation, shown.seq, shown.title, shown.body, shown.badge],
    ["show", id, seq, "ann", "lunch? 🍕", 1],
  );
  const delivered = async () => (await ann.members(id)).find(({ user }) => user === "bob").delivered >= seq;
  assert.equal(await delivered(), false, "a paused client confirmed a delivery");

  await bob.resume();
  await eventually("the delivery is confirmed", delivered);
  await sent(ann, id, "leaving");
  await bob.markRead(id);
  const removed = await pushed("clear");
  assert.deepEqual([removed.action, removed.tag, removed.badge], ["remove", shown.tag, 0]);
  await bob.push.remove();
  assert.equal((await bob.push.settings()).registered, undefined);
}

async function notifications(lab) {
  const withDefaults = (n) => (n ? { video: false, ...n } : undefined); // Kotlin and Swift have no absent booleans
  for (const { name, payload, texts, expected } of JSON.parse(readFileSync(new URL("notifications.json", import.meta.url), "utf8"))) {
    const read = await lab.actor.call(undefined, "notificationOf", [JSON.stringify(payload), texts]);
    assert.deepEqual(withDefaults(read), withDefaults(expected), name);
  }
}

/** Waits until a device holds a message with some text, and returns it. */
async function sent(client, id, text) {
  const find = async () => written((await client.messages(id)).items).find((m) => m.text === text);
  await eventually(`"${text}" is stored`, async () => (await find()) !== undefined);
  return find();
}

async function search(ann, bob) {
  const [plain, secret] = [await group(ann, bob), await group(ann, bob, true)];
  for (const [id, texts] of [
    [plain, ["🙂 Café at noon", "nothing", "café again"]],
    [secret, ["secret CAFÉ"]],
  ]) {
    for (const text of texts) await ann.send(id, text);
    await holds(bob, id, texts);
  }
  const found = async (options) => (await bob.search("café", options)).hits.map((hit) => hit.text).sort();
  const all = ["café again", "secret CAFÉ", "🙂 Café at noon"];
  assert.deepEqual(await found(), all);
  assert.deepEqual(await found({ deviceOnly: true }), all);
  const page = await bob.search("café", { conversation: plain, limit: 1 });
  const next = await bob.search("café", { conversation: plain, limit: 1, cursor: page.cursor });
  assert.deepEqual(
    [page, next].map(({ hits }) => hits.map((hit) => hit.text)),
    [["café again"], ["🙂 Café at noon"]],
  );
}

async function linkAndBackup(lab, ann, bob) {
  const id = await direct(ann, bob, true);
  await ann.send(id, "before");
  const photo = await sendPhoto(lab, ann, id, 20_000);
  await holds(bob, id, ["before", "<image>"]);
  const assertHistory = async (client, ...later) => {
    let messages;
    await strictly(() =>
      eventually("the history is readable", async () => (messages = written((await client.history(id)).items)).map(textOf), [
        "before",
        "<image>",
        ...later,
      ]),
    );
    await assertPhoto(client, messages[1], photo);
    assert.equal((await client.encryption.account()).state, "linked");
  };

  const tablet = await lab.online("bob", { name: "tablet", encryption: true });
  const code = await tablet.encryption.linkCode();
  assert.equal((await bob.encryption.describeLink(code)).name, "tablet");
  await Promise.all([tablet.encryption.awaitLink(), bob.encryption.link(code)]);
  await assertHistory(tablet);

  const recovery = await bob.encryption.enableBackup();
  await Promise.all([bob.close(), tablet.close()]);
  await ann.send(id, "missed");
  await eventually("the message is sent", async () => (await ann.drafts(id)).length, 0);
  const phone = await lab.online("bob", { name: "new-phone", encryption: true });
  const requests = () => ann.encryption.resendRequests(id);
  await eventually("the new phone asks", async () => (await requests()).length, 1);
  const [{ device }] = await requests();
  await ann.encryption.approveResend(id, "bob", (await ann.state()).device);
  assert.equal((await requests()).length, 1);
  await ann.encryption.approveResend(id, "bob", device);
  assert.deepEqual(await requests(), []);
  assert.equal((await rejects(phone.encryption.restore(code), "bad_request")).reason, "wrong_code_kind");
  await phone.encryption.restore(recovery);
  await knows(phone, id, true);
  await assertHistory(phone, "missed");
}

/** These share two devices, because making a device's key packages takes seconds in some SDKs. */
async function withEncryption(lab) {
  const [ann, bob] = await pair(lab, true);
  await attachments(lab, ann, bob);
  await search(ann, bob);
  await linkAndBackup(lab, ann, bob);
}

export const tests = () => ({
  "attachments-search-link-and-backup": withEncryption,
  text,
  ...(long && { "video-position": videoPosition }),
  "streamed-reply": streamedReply,
  "push-while-paused": pushWhilePaused,
  notifications,
});
