// The writes of record-data.mjs for rules versions 7 and 8, except calls.
import { admin, distantFuture as until, seq } from "./record-features.mjs";

/** A room whose followers write, and are then promoted, removed, banned or erased. Returns what is to be recorded, as useFeatures does. */
export async function useRooms(name, { call, create, send, signIn, attach }) {
  const users = ["removed", "heckler", "spammer", "erased"].map((user) => `${user}-${name}`);
  const [removed, heckler, spammer, erased] = users;
  await signIn(...users);
  const id = { external_id: `room-${name}` };
  const controls = { public: true, permissions: { send: "member" } };
  const room = await create("", { kind: "channel", title: `Room ${name}`, ...id, controls });
  await call("", `PATCH ${admin(room)}/controls`, { permissions: { attach: "member", edit: "member", delete: "member" } });
  const first = {};
  for (const user of ["ann", "bob", "cat", ...users]) {
    await call(user, "POST /v1/rooms/join", id);
    first[user] = await send(user, room, { text: `${name}: from a follower` });
  }
  await call("", `PUT ${admin(room)}/members/ann/role`, { role: "admin" });
  await send("ann", room, { text: `${name}: from the staff` });
  await attach("bob", room, `${name} in a room`);
  await call("bob", `PATCH ${first.bob}`, { text: `${name}: edited by a follower` });
  await call("cat", `PUT ${first.bob}/reaction`, { emoji: "👍" });
  await call("cat", `DELETE ${first.cat}?everyone=true`);
  await call("ann", `DELETE ${room}/members/${removed}`);
  await call("ann", `PUT ${room}/bans/${heckler}`, {});
  await call("ann", `DELETE ${room}/bans/${heckler}`);
  await call("ann", `PUT ${room}/bans/${heckler}`, { until, delete_messages: true });
  await call("", `PUT ${admin(room)}/bans/${spammer}`);
  await call("", `DELETE /v1/admin/users/${erased}?messages=true`);
  for (const on of [false, true]) await call("", `PATCH ${admin(room)}/controls`, { public: on });
  await call("ann", `PATCH ${room}/controls`, { max_length: 300 });
  for (const time of [until, new Date(0)]) await call("ann", `PATCH ${room}/controls`, { joined_before: time });
  await call("ann", `PUT ${room}/members/${heckler}/silence`, { until });
  const reads = [
    ["ann", `${room}/bans`],
    [removed, room],
  ];
  return { chats: { room }, users, reads, room: { externalId: id.external_id, banned: [heckler, spammer] } };
}

/** A group with the new controls, a report with a title, a file and an edit, and deletions by moderators. */
async function supervised(name, { call, create, send, attach }) {
  const group = await create("ann", { kind: "group", title: `Supervised ${name}`, members: ["bob", "cat"] });
  await call("ann", `PATCH ${group}/controls`, { permissions: { thread: "admin", poll: "admin", call: "owner" } });
  await call("", `PATCH ${admin(group)}/controls`, { follow_threads: true, permissions: { leave: "admin" } });
  const edited = await send("bob", group, { text: `${name}: rude` });
  await call("bob", `PATCH ${edited}`, { text: `${name}: polite` });
  const file = await attach("bob", group, `${name} in a report`);
  await call("cat", `POST ${group}/reports`, { messages: [1, seq(edited), seq(file)], reason: "with a title, an edit and a file" });
  await call("", `DELETE ${admin(await send("ann", group, { text: `${name}: removed reply`, thread: seq(file), thread_only: true }))}`);
  await call("", `DELETE ${admin(await send("bob", group, { text: `${name}: removed by the backend` }))}`);
  await call("ann", `DELETE ${edited}?everyone=true`);
  return group;
}

/** Leaves messages unread: cat is reminded of a mention in a thread, and the blocker's reminder does not count bob's message. */
async function unread(name, blocker, { call, create, send }) {
  const group = await create("ann", { kind: "group", title: `Unread ${name}`, members: ["bob", "cat", blocker] });
  const root = await send("ann", group, { text: `${name}: root` });
  await call("cat", `PUT ${group}/marks`, { read: seq(await send("bob", group, { text: `${name}: from a blocked user` })) });
  const inThread = { thread: seq(root), thread_only: true };
  await send("ann", group, { text: `${name}: mention`, mentions: ["cat"], ...inThread });
  await send("ann", group, { text: `${name}: for everyone`, mentions_everyone: true, ...inThread });
  return group;
}

/** A channel whose last admin can leave only because they have blocked its former owner. */
async function abandoned(name, blocker, { call, create }) {
  const channel = await create("bob", { kind: "channel", title: `Abandoned ${name}` });
  await call("bob", `POST ${channel}/members`, { users: ["cat", blocker] });
  await call("bob", `PUT ${channel}/members/${blocker}/role`, { role: "admin" });
  await call("bob", `DELETE ${channel}/members/bob`);
  await call(blocker, "PUT /v1/blocks/bob");
  await call(blocker, `DELETE ${channel}/members/${blocker}`);
  return channel;
}

/** Returns what is to be recorded, as useFeatures does. */
export async function useModeration(name, api) {
  const { call, send, signIn, connectNamed } = api;
  const users = ["heir", "barred", "paused", "outsider", "named"].map((user) => `${user}-${name}`);
  const [blocker, barred, paused, outsider, named] = users;
  await signIn(...users);
  await connectNamed(named, `From a token ${name}`);
  await call("", `PUT /v1/admin/users/${barred}/suspension/terms`, { until, reason: name });
  await call("", `PUT /v1/admin/users/${paused}/suspension/terms`, { until: new Date(Date.now() + 20_000).toISOString() });
  const chats = {
    supervised: await supervised(name, api),
    abandoned: await abandoned(name, blocker, api),
    unread: await unread(name, blocker, api),
  };
  await send("", chats.supervised, { from: outsider, notice: true, text: `${name}: erased with its author, who is no member` });
  await call("", `DELETE /v1/admin/users/${outsider}?messages=true`);
  const reads = [
    [blocker, "/v1/badge"],
    ["cat", `${chats.unread}/threads`],
  ];
  return { chats, users, reads };
}
