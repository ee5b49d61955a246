// Records the SDKs' stores for record-data.mjs. gus has the Go SDK, through `parley chat`. The others have the
// JavaScript SDK: nia in Node.js with a key store in files, sam there with SQLite, pia with the core of the phone SDKs,
// and ben in a browser.
import { idOf, say, sees } from "./js-devices.mjs";
import { queueWork, shareWork } from "./offline-work.mjs";

/** Returns what the devices must find later. The caller queues the draft of gus once the server has stopped. */
export async function recordDevices({ sdk, chat, call }) {
  const gus = (...lines) => chat("gus", "devices", lines);
  const [nia, ben, sam, oli] = await Promise.all([sdk.node("nia"), sdk.browser("ben"), sdk.sqlite("sam"), sdk.node("oli", "discarded")]);
  const pia = await sdk.phone("pia");
  await Promise.all([ben, sam, pia].map((device) => device.open(true)));
  await Promise.all([nia, ben, sam, pia, oli].map(sdk.hasKeys));

  await call("", "POST /v1/admin/users", { users: [{ user: "oli", name: "Author" }] });

  const read = ["gus before the upgrade", "nia before the upgrade: Grüße 🌍", "ben before the upgrade", "sam too", "gus again"];
  await gus("/group plain nia ben sam", "hello", "/group secret nia ben sam oli", "/encrypt", read[0], "/to nia", "/encrypt", "in private");
  const [plain, secret, direct] = await Promise.all(["plain", "secret", "gus"].map((title) => idOf(nia, title)));
  await sees(nia, direct, ["in private"]);
  await say(nia, secret, read[1]);
  await say(ben, secret, read[2]);
  await say(sam, secret, read[3]);
  await gus("/to secret", "/history", read[4]);
  await Promise.all([nia, ben, sam].map((device) => sees(device, secret, read)));

  const work = [await shareWork(oli, [ben, sam, pia], false), await shareWork(oli, [ben, sam, pia], true)];
  await gus("/to work", "/history", "/to sealed", "/history");

  const [browserDevice, sqliteDevice] = await Promise.all([ben, sam].map((device) => device.run((c) => c.device)));
  for (const device of [ben, sam, pia]) {
    await device.open(false);
    for (const group of work) await queueWork(device, group);
  }
  for (const device of [ben, sam]) {
    await device.run(async (c, id, text) => void (await c.send(id, text)), plain, `draft of ${device.user}`);
  }
  await Promise.all([nia, ben, sam, pia].map((device) => device.close()));
  const unread = ["sent while the others were offline"];
  await say(oli, secret, unread[0]);
  await oli.close();
  return { users: ["gus", "nia", "ben", "sam"], plain, secret, direct, read, unread, browserDevice, sqliteDevice, work };
}
