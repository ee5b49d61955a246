// The writes of record-data.mjs that need rules version 9.
import { createHash, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http2";
import { join } from "node:path";
import { until } from "./js-devices.mjs";
import { admin, seq } from "./record-features.mjs";

const hex = (text) => createHash("md5").update(text).digest("hex");
const at = "2024-05-01T12:00:00Z";
const editedAt = "2024-05-01T12:05:00Z";

/** Returns the server's flags for a local stand-in for APNs that accepts everything. */
export async function mockApns(dir) {
  const mock = createServer((_, response) => response.end());
  await once(mock.listen(0, "127.0.0.1").unref(), "listening");
  const key = join(dir, "AuthKey_ABC123DEFG.p8");
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  writeFileSync(key, privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
  const account = ["--apns-key-file", key, "--apns-team-id", "ABC123DEFG"];
  return [...account, "--apns-url", `http://127.0.0.1:${mock.address().port}`, "--apns-topic", "com.example.first,com.example.second"];
}

/** Holds a message that has a timer of one hour. The server's clock must be behind by more than that. Returns the message's path. */
export async function holdOverdue({ request, call, create, send }) {
  const group = await create("ann", { kind: "group", title: "Overdue", members: ["bob"] });
  await call("ann", `PATCH ${group}`, { timer: 3600 });
  const message = await send("bob", group, { text: "outlasts its timer" });
  await call("ann", `PATCH ${group}`, { timer: 0 });
  await until("rules version 9", async () => (await request("", `PUT ${admin(group)}/hold`)).status < 300);
  return { group, message };
}

/** A group on hold that delays an erasure, and one whose hold has ended. */
async function holds(name, erased, { call, create, send, attach }) {
  const held = await create("ann", { kind: "group", title: `Held ${name}`, members: ["bob", erased] });
  const message = await send(erased, held, { text: `${name}: kept by a hold` });
  await call("", `PUT ${admin(held)}/hold`);
  await call(erased, `PATCH ${message}`, { text: `${name}: edited during a hold` });
  await attach("ann", held, `held ${name}`);
  if (!(await call("", `DELETE /v1/admin/users/${erased}?messages=true`)).held) throw new Error(`the erasure of ${erased} does not wait`);

  const released = await create("ann", { kind: "group", title: `Released ${name}`, members: ["bob"] });
  const deleted = await send("ann", released, { text: `${name}: deleted after the release` });
  await call("", `PUT ${admin(released)}/hold`);
  await call("", `DELETE ${admin(released)}/hold`);
  await call("ann", `DELETE ${deleted}?everyone=true`);
  return { chats: { held, released }, hold: { group: held, message, erased } };
}

async function importMessages(conversation, messages, { call }) {
  const imported = await call("", `POST ${admin(conversation)}/messages`, { quiet: true, messages: messages.map((m) => ({ at, ...m })) });
  return imported.messages.map((message) => message.seq);
}

/** A group with imported changes. `changed` has an imported edit and reaction, and `native` an ordinary one of each. */
async function importedChanges(name, api) {
  const { call, create } = api;
  const group = await create("ann", { kind: "group", title: `Imported ${name}`, members: ["bob", "cat"] });
  const card = { type: "poll", question: "Elsewhere?", options: ["Yes", "No"] };
  const texts = ["changed", "native", "marked as edited", "deleted"].map((text) => ({ from: "ann", text: `${name}: ${text}` }));
  const others = [
    { from: "ann", text: card.question, card },
    { from: "dan", notice: true, text: `${name}: imported notice` },
  ];
  const [changed, native, marked, deleted, poll, notice] = await importMessages(group, [...texts, ...others], api);
  await call("ann", `PATCH ${group}/messages/${native}`, { text: `${name}: edited in Parley` });
  await call("bob", `PUT ${group}/messages/${native}/reaction`, { emoji: "👍" });
  await call("bob", `PUT ${group}/messages/${poll}/vote`, { options: [1] });
  await call("", `PUT ${admin(group)}/messages/${poll}/totals`, { voters: 7, totals: [4, 3] });
  await call("", `DELETE ${admin(group)}/imports/${deleted}`);
  const changes = [
    { type: "edit", seq: changed, at: editedAt, text: `${name}: edited elsewhere`, card: { type: "shop.order", status: "paid" } },
    { type: "edit", seq: marked, at: editedAt },
    { type: "reaction", seq: changed, user: "bob", emoji: "👍" },
    { type: "reaction", seq: changed, user: "cat", emoji: "🎉" },
    { type: "reaction", seq: changed, user: "cat" },
    { type: "read", seq: notice, user: "cat" },
  ];
  const { refused } = await call("", `POST ${admin(group)}/import-changes`, { changes });
  if (refused.length > 0) throw new Error(`import-changes has refused ${JSON.stringify(refused)}`);
  return { group, changed, native };
}

/** A channel in which a follower has deleted a message for themselves. */
async function hiddenFromFollower(name, { call, create, send }) {
  const channel = await create("ann", { kind: "channel", title: `Hidden ${name}` });
  await call("ann", `POST ${channel}/members`, { users: ["bob", "cat"] });
  const hidden = seq(await send("ann", channel, { text: `${name}: hidden from bob` }));
  const read = seq(await send("ann", channel, { text: `${name}: shown to all` }));
  await call("bob", `PUT ${channel}/marks`, { read });
  await call("", `PUT ${admin(channel)}/members/bob/hidden`, { messages: [{ from: hidden, to: hidden }] });
  return channel;
}

/** Returns what is to be recorded, as useFeatures does. */
export async function useRecords(name, api) {
  const users = [`custodian-${name}`, `apple-${name}`];
  const [erased, user] = users;
  await api.signIn(...users);
  const { chats, hold } = await holds(name, erased, api);
  const imports = await importedChanges(name, api);
  Object.assign(chats, { imported: imports.group, hidden: await hiddenFromFollower(name, api) });

  const push = { user, device: hex(user), address: hex(`token of ${user}`), topic: "com.example.second" };
  await api.call(user, `PUT /v1/devices/${push.device}/push`, { provider: "apns", address: push.address, topic: push.topic });
  const reads = [
    [user, "/v1/devices"],
    ["", `${admin(imports.group)}/imports`],
  ];
  return { chats, users, reads, records: { hold, imports, push } };
}
