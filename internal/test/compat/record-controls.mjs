// The writes of record-data.mjs for the notices, cards and controls of rules version 6.
import { admin, distantFuture as until, seq } from "./record-features.mjs";

/** A group that the backend owns, with every field of a send and every kind of edit. */
async function order(name, bot, { call, create, send }) {
  const controls = { locked: true, slow_mode: 1, permissions: { leave: "nobody", pin: "member" } };
  const group = await create("", { kind: "group", title: `Order ${name}`, external_id: name, members: ["ann", "bob", bot], controls });
  const card = (status) => ({ type: "shop.order", status });
  const notice = await send("", group, { from: "shop", notice: true, text: `${name}: ordered`, card: card("new") });
  await call("", `PATCH ${admin(notice)}`, { card: card("paid") });
  await send("", group, { from: bot, silent: true, text: `${name}: silent` });
  await send("", group, { from: bot, notice: true, mentions_everyone: true, markdown: true, text: `**${name}**: for everyone` });
  const place = await send("bob", group, { text: `${name}: here`, card: { type: "location", latitude: 1.5, longitude: 2.5 } });
  await call("bob", `PATCH ${place}`, { text: `${name}: there`, card: { type: "location", latitude: 3, longitude: 4 } });
  await call("ann", `POST ${group}/reports`, { messages: [seq(place)], reason: "with a card" });
  await call("bob", `PATCH ${place}`, { text: `${name}: nowhere`, card: {} });
  const url = "https://example.com/";
  await send("ann", group, { text: url, card: { type: "link", url, title: name } });
  for (const text of ["", `${name}: incomplete`]) {
    const reply = await call("", `POST ${admin(group)}/replies`, { from: bot, markdown: true });
    await call("", `POST ${admin(group)}/replies/${reply.seq}/finish`, { text, failed: true });
  }
  await call("", `PATCH ${admin(group)}/controls`, { frozen: true });
  await send("", group, { from: "shop", notice: true, text: `${name}: passes the freeze` });
  return group;
}

/** A group that its owner and the backend both restrict. */
async function moderated(name, banned, { call, create, send }) {
  const group = await create("ann", { kind: "group", title: `Moderated ${name}`, members: ["bob", "cat", banned] });
  const control = (change) => call("ann", `PATCH ${group}/controls`, change);
  await send("ann", group, { text: `${name}: house rules`, mentions_everyone: true });
  await call("ann", `PATCH ${group}`, { policy: { open_history: true } });
  await control({ slow_mode: 30, permissions: { attach: "admin", react: "owner", invite: "member" } });
  await control({ permissions: { react: "default" } });
  await call("ann", `PUT ${group}/members/cat/silence`, { until });
  await call("ann", `DELETE ${group}/members/cat/silence`);
  await call("ann", `PUT ${group}/members/bob/silence`, { until });
  await call("", `PUT ${admin(group)}/members/cat/silence`, { until });
  await call("", `PUT ${admin(group)}/bans/${banned}`, { until });
  for (const frozen of [true, false, true]) await control({ frozen });
  await call("", `PATCH ${admin(group)}/controls`, { locked: true });
  return group;
}

/** Returns what is to be recorded, as useFeatures does. */
export async function useControls(name, api) {
  const { call, create, signIn } = api;
  const [bot, blocker] = [`bot-${name}`, `blocker-${name}`];
  await call("", "POST /v1/admin/users", { users: [{ user: bot, name: "Bot", service: true }] });
  await signIn(blocker);
  for (const picture of ["https://example.com/removed.png", ""]) await call(blocker, "PATCH /v1/profile", { picture });

  // The block makes a dormant conversation. Waking it stores metadata that the blocker is not shown.
  await call(blocker, "PUT /v1/blocks/bob");
  const woken = await create("bob", { kind: "direct", peer: blocker, metadata: { round: name } });

  const chats = { order: await order(name, bot, api), moderated: await moderated(name, blocker, api) };
  const reads = [
    ["bob", woken],
    [blocker, woken],
    ["", `/v1/admin/conversations/external:${name}`],
    ["", `${admin(chats.moderated)}/bans`],
  ];
  return { chats, users: [bot, blocker], reads };
}
