// The writes of record-data.mjs that need rules version 5, as far as the REST API can make them.
import { createHash, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";

export const admin = (path) => path.replace("/v1", "/v1/admin");
export const seq = (message) => Number(message.split("/").at(-1));
export const distantFuture = "2200-01-01T00:00:00Z";
const hex = (text) => createHash("md5").update(text).digest("hex");

/** A server accepts FCM addresses only if it can deliver to them. Returns the flags for a local stand-in that accepts everything. */
export async function mockFcm(dir) {
  const mock = createServer((_, response) => response.setHeader("Content-Type", "application/json").end('{"access_token": "test"}'));
  await once(mock.listen(0, "127.0.0.1").unref(), "listening");
  const url = `http://127.0.0.1:${mock.address().port}`;
  const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ type: "pkcs8", format: "pem" });
  const account = { type: "service_account", project_id: "test", client_email: "test@example.com", private_key: key, token_uri: url };
  writeFileSync(join(dir, "fcm.json"), JSON.stringify(account));
  return ["--fcm-credentials-file", join(dir, "fcm.json"), "--fcm-url", url];
}

/** The name marks this round's users and texts. Returns what is to be recorded: conversations, users, and reads as [user, path]. */
export async function useFeatures(name, { call, create, send, signIn }) {
  const [suspended, reinstated, banned] = ["suspended", "reinstated", "banned"].map((user) => `${user}-${name}`);
  const users = [suspended, reinstated, banned];
  await call("", "POST /v1/admin/users", { users: users.map((user) => ({ user, name: user, metadata: { round: name } })) });
  await call("", `PUT /v1/admin/users/${suspended}/suspension`);
  await call("", `PUT /v1/admin/users/${reinstated}/suspension`);
  await call("", `DELETE /v1/admin/users/${reinstated}/suspension`);

  // New members read earlier messages: by the policy, or because the history is shared with them.
  const open = await create("ann", { kind: "group", title: `Open ${name}`, open_history: true, metadata: { round: name } });
  await send("ann", open, { text: `${name}: before the others came` });
  await call("ann", `POST ${open}/members`, { users: ["bob", banned] });
  await call("ann", `PUT ${open}/members/bob/role`, { role: "admin" });
  const { code } = await call("ann", `POST ${open}/invitations`, {});
  await call("cat", `POST /v1/invitations/${code}/join`);
  await call("ann", `DELETE /v1/invitations/${code}`);
  await call("", `PUT ${admin(open)}/bans/${banned}`);
  await call("ann", `DELETE ${open}/members/ann`); // the member who joined first inherits the group
  const shared = await create("ann", { kind: "group", title: `Shared ${name}`, members: ["bob"] });
  const question = await send("bob", shared, { text: `${name}: shared later` });
  await call("ann", `POST ${shared}/members`, { users: ["dan"], share_history: true });
  await call("ann", `PATCH ${shared}`, { policy: { members_add: true }, timer: 3600 });
  await call("ann", `PATCH ${shared}`, { timer: 0 });

  await call("", `PATCH ${admin(question)}`, { text: `${name}: edited by the backend` });
  const reply = await call("", `POST ${admin(shared)}/replies`, { from: "ann" });
  await call("", `POST ${admin(shared)}/replies/${reply.seq}/append`, { offset: 0, text: `${name}: ` });
  await call("", `POST ${admin(shared)}/replies/${reply.seq}/finish`, { text: `${name}: streamed` });

  const { reports } = await call("", "GET /v1/admin/reports");
  for (const report of reports.slice(-2)) await call("", `PUT /v1/admin/reports/${report.seq}/closure`);
  if (reports.length > 1) await call("", `DELETE /v1/admin/reports/${reports.at(-1).seq}/closure`);

  const deleted = await create("ann", { kind: "channel", title: `Deleted ${name}` });
  await call("ann", `POST ${deleted}/members`, { users: ["bob"] });
  await call("bob", `PUT ${await send("ann", deleted, { text: `${name}: purged` })}/reaction`, { emoji: "👍" });
  await call("", `DELETE ${admin(deleted)}`);

  // dan loses this address when pat registers it.
  await call("dan", `PUT /v1/devices/${hex(name)}/push`, { provider: "fcm", address: hex(name + 0) });
  // The second round adds a 17th device, which evicts one without a push address.
  for (let i = 0; i < 9; i++) {
    await call("pat", `PUT /v1/devices/${hex(name + i)}/push`, { provider: "fcm", address: hex(name + i), data_only: i % 2 === 0 });
  }
  await call("pat", `DELETE /v1/devices/${hex(name + 7)}/push`);
  await call("pat", `DELETE /v1/devices/${hex(name + 8)}`);
  await signIn("pat"); // that has also revoked the token
  return { chats: { open, shared, deleted }, users, reads: [["pat", "/v1/devices"]] };
}
