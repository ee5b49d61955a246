// Resumes the JavaScript devices of an unpacked fixture, beside the Go device of devices_test.go,
// which describes the steps.
//
//   node resume-devices.mjs CHECKOUT DIR URL
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { devices, say, sees } from "./js-devices.mjs";

const [checkout, dir, url] = process.argv.slice(2);
const { users, plain, secret, read, unread, browserDevice } = JSON.parse(readFileSync(join(dir, "expected.json"), "utf8")).devices;
const { node, browser } = await devices(resolve(checkout), dir, url);
const [nia, ben] = await Promise.all([node("nia"), browser("ben")]);

const held = async (c, id) => (await c.messages(id)).items.flatMap((item) => item.text ?? []);
assert.deepEqual(await ben.run(held, secret), read, "the messages that the browser shows offline");
await ben.open(true);

await Promise.all(
  [nia, ben].map(async (device) => {
    const old = [...read, ...unread];
    assert.deepEqual((await sees(device, secret, old)).slice(0, old.length), old);
    await say(device, secret, `${device.user} is back`);
    await say(device, plain, `${device.user} is ready`);
    await sees(device, plain, ["draft of ben", "draft of gus", ...users.map((user) => `${user} is ready`)]);
    await say(device, secret, `${device.user} after the upgrade`);
    await sees(
      device,
      secret,
      users.map((user) => `${user} after the upgrade`),
    );
  }),
);
assert.equal(await ben.run((c) => c.device), browserDevice);
await Promise.all([nia.close(), ben.close()]);
