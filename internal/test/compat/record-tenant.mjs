// A second tenant for record-data.mjs, and its export. "ann@7" is a user of tenant 7, and "@7" its backend, with the key for all tenants.
import { admin, distantFuture, seq } from "./record-features.mjs";

const backend = "@7";
const users = ["ann@7", "bob@7", "cat@7"];

/** Returns the reads that are to be recorded, as [user, path]. */
export async function useTenant({ call, create, send, signIn, uploadFile }) {
  const [ann, bob, cat] = users;
  await signIn(...users, "dan@7");
  const profiles = ["ann", "bob", "cat", "dan"].map((user) => ({ user, name: `${user} of Acme`, metadata: { team: user } }));
  await call(backend, "POST /v1/admin/users", { users: profiles });

  const group = await create(ann, { kind: "group", title: "Acme", members: ["bob", "dan"], metadata: { floor: 3 } });
  await call(ann, `PUT ${group}/members/bob/role`, { role: "admin" });
  await send(ann, group, { text: "before cat came" });
  await call(ann, `POST ${group}/members`, { users: ["cat"] });
  const root = await send(ann, group, { text: "Grüße, 你好 🌍", mentions: ["bob"] });
  await call(ann, `PATCH ${root}`, { text: "Grüße, 你好 🌍, edited" });
  await call(ann, `PUT ${root}/pin`);
  for (const user of [bob, cat]) await call(user, `PUT ${root}/reaction`, { emoji: "👍" });
  await send(bob, group, { text: "a quote", reply_to: seq(root) });
  await send(cat, group, { text: "in a thread", thread: seq(root), thread_only: true });
  await send("dan@7", group, { text: "by a suspended user" });
  await send(ann, group, (await uploadFile(ann, group, "Acme")).message);
  await call(bob, `DELETE ${await send(bob, group, { text: "deleted for everyone" })}?everyone=true`);
  const hidden = await send(bob, group, { text: "hidden from cat" });
  await call(cat, `PUT ${group}/marks`, { read: seq(hidden) });
  await call(cat, `DELETE ${hidden}`);
  for (const anonymous of [false, true]) {
    const question = anonymous ? "Anonymous?" : "Lunch?";
    const poll = await send(ann, group, { text: question, card: { type: "poll", question, options: ["Yes", "No"], anonymous } });
    await call(bob, `PUT ${poll}/vote`, { options: [0] });
    await call(cat, `PUT ${poll}/vote`, { options: [1] });
  }
  await call(backend, `POST ${admin(group)}/send`, { from: "shop", notice: true, text: "a notice" });
  await call(backend, `PUT ${admin(group)}/hold`);

  const direct = await create(ann, { kind: "direct", peer: "bob" });
  for (const user of [ann, bob]) await send(user, direct, { text: `from ${user}` });
  await call(ann, `PATCH ${direct}/preferences`, { pinned: true, muted_until: distantFuture });

  const channel = await create(ann, { kind: "channel", title: "Acme news" });
  await call(ann, `POST ${channel}/members`, { users: ["bob", "cat"] });
  await call(bob, `PUT ${await send(ann, channel, { text: "an announcement" })}/reaction`, { emoji: "🎉" });
  await call(bob, "PUT /v1/blocks/ann");
  await call(backend, "PUT /v1/admin/users/dan/suspension");

  const chats = [group, direct, channel];
  return [
    ...users.map((user) => [user, "/v1/conversations"]),
    ...chats.flatMap((chat) => [
      [ann, `${chat}/messages?after=0`],
      [backend, `${admin(chat)}/messages?after=0`],
    ]),
    [backend, "/v1/admin/users/dan"],
  ];
}

/** Returns what each user sees of each conversation, and the files by their IDs. A load of the export must show the same. */
export async function tenantViews({ call, download }) {
  const views = {};
  const files = {};
  for (const user of users) {
    const list = [];
    for (const { id } of (await call(user, "GET /v1/conversations")).conversations) {
      const path = `/v1/conversations/${id}`;
      const { messages } = await call(user, `GET ${path}/messages?after=0&limit=100`);
      for (const media of messages.flatMap((message) => message.media ?? [])) files[media] = await download(user, `${path}/media/${media}`);
      list.push({ conversation: await call(user, `GET ${path}`), messages });
    }
    views[user] = list;
  }
  return { views, files };
}
