// Resumes the JavaScript devices of an unpacked fixture, beside the Go device of devices_test.go,
// which describes the steps.
//
//   node resume-devices.mjs CHECKOUT DIR URL
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { devices, say, sees } from "./js-devices.mjs";
import { checkSentWork, checkStoredWork, message } from "./offline-work.mjs";

const [checkout, dir, url] = process.argv.slice(2);
const expected = JSON.parse(readFileSync(join(dir, "expected.json"), "utf8"));
const { users, plain, secret, read, unread, browserDevice, sqliteDevice, work = [] } = expected.devices;
const sdk = await devices(resolve(checkout), dir, url);

/** Checks a device that stores its messages and its outbox, before it connects. */
async function resumed(opening, id) {
  const device = await opening;
  const held = async (c, id) => (await c.messages(id)).items.flatMap((item) => item.text ?? []);
  assert.deepEqual(await device.run(held, secret), read, `the messages that ${device.user} shows offline`);
  for (const group of work) await checkStoredWork(device, group);
  await device.open(true);
  assert.equal(await device.run((c) => c.device), id, `the device ID of ${device.user}`);
  return device;
}

const all = await Promise.all([
  sdk.node("nia"),
  resumed(sdk.browser("ben"), browserDevice),
  ...(sqliteDevice ? [resumed(sdk.sqlite("sam"), sqliteDevice)] : []), // 0.2.0 has no SQLite stores
]);
const drafts = users.filter((user) => user !== "nia").map((user) => `draft of ${user}`);

await Promise.all(
  all.map(async (device) => {
    const old = [...read, ...unread];
    assert.deepEqual((await sees(device, secret, old)).slice(0, old.length), old);
    await say(device, secret, `${device.user} is back`);
    await say(device, plain, `${device.user} is ready`);
    await sees(device, plain, [...drafts, ...users.map((user) => `${user} is ready`)]);
    await say(device, secret, `${device.user} after the upgrade`);
    await sees(
      device,
      secret,
      users.map((user) => `${user} after the upgrade`),
    );
  }),
);

if (work.length > 0) {
  const [unencrypted, encrypted] = work;
  const pia = await sdk.phone("pia");
  for (const group of work) await checkStoredWork(pia, group);
  await pia.open(true);
  const workers = [...all.filter((device) => device.user !== "nia"), pia];
  for (const device of workers) {
    for (const { user } of workers) await checkSentWork(device, unencrypted, user);
    await checkSentWork(device, encrypted, device.user); // the others' key packages may have expired
  }
  await message(pia, unencrypted.id, (m) => m.from === "gus" && m.poll?.question === "Queued?");
  await pia.close();
}
await Promise.all(all.map((device) => device.close()));

if (expected.backups) {
  const { conversation, texts, codes, poll } = expected.backups;
  const kim = await sdk.node("kim", "restored");
  await kim.run((c) => c.encryption.restore(codes.kim)); // the Go SDK wrote it
  await sees(kim, conversation, texts);
  if (poll) await message(kim, conversation, (m) => m.seq === poll && m.poll?.options[1].count === 1);
  assert.equal((await kim.run((c) => c.encryption.account())).state, "linked");
  await kim.close();
}
