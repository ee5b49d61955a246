// The writes of record-data.mjs for the pins, polls and threads of rules version 6.
import { admin, distantFuture, seq } from "./record-features.mjs";

const poll = (question, terms) => ({ text: question, card: { type: "poll", question, options: ["Soup", "Rice", "Pie"], ...terms } });
const reply = (root, text, only = true) => ({ text, thread: seq(root), thread_only: only });

/** Returns the paths that list the pins and the voters. */
async function pinsAndPolls(name, { group, channel }, erased, { call, send }) {
  const vote = (user, message, ...options) => call(user, `PUT ${message}/vote`, { options });
  const open = await send("ann", group, poll(`${name}: several?`, { choices: 2, closes: distantFuture }));
  await vote("ann", open, 1);
  await vote("ann", open, 0, 2);
  await vote("cat", open, 1);
  await vote("cat", open);
  const anonymous = await send("bob", group, poll(`${name}: anonymous?`, { anonymous: true }));
  const deleted = await send("bob", group, poll(`${name}: deleted?`));
  const broadcast = await send("ann", channel, poll(`${name}: followers?`));
  for (const message of [open, anonymous, deleted, broadcast]) {
    for (const user of ["bob", erased]) await vote(user, message, 0);
    await call("ann", `PUT ${message}/pin`);
  }
  await call("bob", `POST ${anonymous}/close-poll`);
  await call("", `POST ${admin(broadcast)}/close-poll`);
  await call("ann", `DELETE ${anonymous}/pin`);
  await call("bob", `DELETE ${deleted}?everyone=true`);
  return [`${group}/pins`, `${channel}/pins`, `${open}/voters?option=0`];
}

/** Returns the paths that list the threads and their replies. */
async function threads(name, { group }, erased, { call, send }) {
  const root = await send("ann", group, { text: `${name}: root` });
  await call("", `PUT ${admin(root)}/pin`);
  await call("cat", `PUT ${root}/follow`);
  const first = await send("bob", group, reply(root, `${name}: only in the thread`));
  await send("bob", group, reply(root, `${name}: also in the timeline`, false));
  await send(erased, group, { ...reply(root, `${name}: erased`), mentions: ["cat"] });
  await call("bob", `DELETE ${await send("bob", group, reply(root, `${name}: deleted`))}?everyone=true`);
  const streamed = await call("", `POST ${admin(group)}/replies`, { from: "bob", ...reply(root) });
  await call("", `POST ${admin(group)}/replies/${streamed.seq}/finish`, { text: `${name}: streamed` });
  const imported = { from: "bob", at: "2024-05-01T12:00:00Z", ...reply(root, `${name}: imported`) };
  await call("", `POST ${admin(group)}/messages`, { messages: [imported] });
  const last = await send("", group, { from: "shop", notice: true, ...reply(root, `${name}: notice`) });
  await call("ann", `PUT ${group}/marks`, { thread: seq(root), read: seq(first) });
  await call("cat", `PUT ${group}/marks`, { read: seq(last), timeline_only: true });
  await call("bob", `PUT ${group}/marks`, { read: seq(last) });
  await call("bob", `DELETE ${root}/follow`);

  const deletedRoot = await send("cat", group, { text: `${name}: deleted root` });
  await send("ann", group, reply(deletedRoot, `${name}: outlasts its root`));
  await call("cat", `DELETE ${deletedRoot}?everyone=true`);
  return [`${group}/threads`, `${group}/messages?timeline_only=true`, `${root}/thread`, `${deletedRoot}/thread`];
}

/** Sends a pinned poll with a vote and replies, for a purge or an expiry to remove. Returns its path. */
export async function annotatedMessage(conversation, { call, send }) {
  const root = await send("ann", conversation, poll("Removed later?"));
  await call("bob", `PUT ${root}/vote`, { options: [1] });
  await call("", `PUT ${admin(root)}/pin`);
  for (const only of [true, false]) await send("bob", conversation, reply(root, "removed with its root", only));
  return root;
}

/** Returns what is to be recorded, as useFeatures does. */
export async function useAnnotations(name, api) {
  const { call, create, signIn } = api;
  const erased = `voter-${name}`;
  await signIn(erased);
  const chats = {
    group: await create("ann", { kind: "group", title: `Threads ${name}`, members: ["bob", "cat", erased] }),
    channel: await create("ann", { kind: "channel", title: `Polls ${name}` }),
    purged: await create("", { kind: "group", title: `Purged ${name}`, external_id: `purged-${name}`, members: ["ann", "bob"] }),
  };
  await call("ann", `POST ${chats.channel}/members`, { users: ["bob", erased] });
  const paths = [...(await pinsAndPolls(name, chats, erased, api)), ...(await threads(name, chats, erased, api))];
  await call("", `DELETE /v1/admin/users/${erased}?messages=true`);
  await annotatedMessage(chats.purged, api);
  await call("", `DELETE ${admin(chats.purged)}`);
  return { chats, users: [erased], reads: ["ann", "bob"].flatMap((user) => paths.map((path) => [user, path])) };
}
