// The writes of record-data.mjs that need rules version 8.
import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { admin, distantFuture } from "./record-features.mjs";

const hex = (text) => createHash("md5").update(text).digest("hex");

/** Sends a request that must fail with a status. */
async function refused(status, { request }, user, route, body) {
  const response = await request(user, route, body);
  if (response.status !== status) throw new Error(`${route} as ${user}: ${JSON.stringify(response)}, want status ${status}`);
}

/** A room with both limits. Its owner, ann, may give `attach` back to the followers, but not `delete`. */
async function limited(name, newcomer, api) {
  const { call, create, send } = api;
  const id = { external_id: `limited-${name}` };
  const permissions = { send: "member", attach: "member", edit: "member", delete: "member" };
  const controls = { public: true, permissions, max_length: 40 };
  const room = await create("", { kind: "channel", title: `Limited ${name}`, ...id, controls });
  for (const user of ["ann", "bob"]) await call(user, "POST /v1/rooms/join", id);
  await call("", `PUT ${admin(room)}/members/ann/role`, { role: "owner" });
  const early = await send("bob", room, { text: `${name}: from an early follower` });

  await call("ann", `PATCH ${room}/controls`, { joined_before: distantFuture }); // a time in the future counts as now
  await call(newcomer, "POST /v1/rooms/join", id);
  await refused(403, api, newcomer, `POST ${room}/messages`, { text: `${name}: from a newcomer` });
  await refused(403, api, newcomer, `PUT ${early}/reaction`, { emoji: "👍" });
  await call("bob", `DELETE ${room}/members/bob`);
  await call("bob", "POST /v1/rooms/join", id); // the first join still counts
  await send("bob", room, { text: `${name}: back again` });

  await call("ann", `PATCH ${room}/controls`, { permissions: { attach: "admin", edit: "admin", delete: "admin" } });
  await call("ann", `PATCH ${room}/controls`, { permissions: { edit: "member" } });
  await call("", `PATCH ${admin(room)}/controls`, { permissions: { delete: "admin" } });
  return room;
}

/** A group whose member is silenced while they are away. */
async function silenced(name, { call, create }) {
  const group = await create("ann", { kind: "group", title: `Silenced ${name}`, members: ["bob", "cat"] });
  await call("bob", `DELETE ${group}/members/bob`);
  await call("ann", `PUT ${group}/members/bob/silence`, { until: distantFuture });
  await call("ann", `POST ${group}/members`, { users: ["bob"] });
  return group;
}

/** A room whose only owner is erased. Its follower is not promoted. */
async function ownerless(name, founder, { call, create }) {
  const room = await create(founder, { kind: "channel", title: `Ownerless ${name}` });
  await call(founder, `POST ${room}/members`, { users: ["bob"] });
  await call("", `PATCH ${admin(room)}/controls`, { public: true, permissions: { send: "member" } });
  await call("", `DELETE /v1/admin/users/${founder}`);
  return room;
}

/** Revokes devices of a user, each with a token of its own. The second token expires early. Returns the devices' IDs. */
async function revokeDevices(user, count, { call, renewToken }) {
  const shortLife = 5;
  const devices = Array.from({ length: count }, (_, i) => hex(user + i));
  for (const [i, device] of devices.entries()) {
    await renewToken(user, i === 1 ? shortLife : 3600);
    await call(user, `PUT /v1/devices/${device}/push`, { provider: "fcm", address: device });
    await call(user, `DELETE /v1/devices/${device}`);
    if (i === 1) await sleep(1000 * (shortLife + 1));
  }
  return devices;
}

/** Returns what is to be recorded, as useFeatures does. */
export async function useLimits(name, api) {
  const users = ["newcomer", "founder", "restless"].map((user) => `${user}-${name}`);
  const [newcomer, founder, restless] = users;
  await api.signIn(...users);
  const chats = {
    limited: await limited(name, newcomer, api),
    silenced: await silenced(name, api),
    ownerless: await ownerless(name, founder, api),
  };

  // An account drops the revocation whose token has expired. It keeps 255 others, which only the first round exceeds.
  const devices = await revokeDevices(restless, name === "segment" ? 257 : 35, api);
  const [dropped, kept] = name === "segment" ? [devices[0], devices[2]] : [devices[1], devices[0]];
  await api.call("", `DELETE /v1/admin/users/${restless}/devices/${kept}`); // only a listed revocation can be repeated
  await refused(422, api, "", `DELETE /v1/admin/users/${restless}/devices/${dropped}`);

  const limits = { room: chats.limited, newcomer, revokedUser: restless, revokedDevice: kept };
  return { chats, users, reads: [[newcomer, chats.limited]], limits };
}
