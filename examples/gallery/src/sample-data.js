// Fills an empty server with the conversations that the gallery shows.
import { Client, MemoryStore } from "@parleychat/client";

const names = { maya: "Maya Chen", okafor: "Daniel Okafor", "priya.n": "Priya Nair", shop: "Harbour Goods" };

/** Resolves once a condition holds, which is checked at each of the client's events of one type. */
function when(client, type, holds) {
  return new Promise((resolve) => {
    if (holds()) return resolve();
    const stop = client.on(type, () => {
      if (!holds()) return;
      stop();
      resolve();
    });
  });
}

const delivered = (client, id) => when(client, "draft", () => client.drafts(id).every((draft) => draft.status !== "queued"));

async function say(client, { id }, text, options) {
  await client.send(id, text, options);
  await delivered(client, id);
}

async function write([maya, daniel, priya, shop]) {
  for (const client of [maya, daniel, priya, shop]) await client.setProfile({ name: names[client.user] });
  const order = await maya.createDirect("shop");
  await say(maya, order, "Hello! Has my teapot left yet?");
  await say(shop, order, "It has, Maya. We packed it this morning.");
  await say(shop, order, "Your teapot arrives on Friday", { metadata: { order: "1042" } });
  await say(maya, order, "Lovely, thank you.");

  await say(priya, await priya.createGroup("design", ["maya", "okafor"]), "The new icons are ready for review.");
  const general = await daniel.createGroup("general", ["maya", "priya.n"]);
  await say(daniel, general, "The office is closed on Monday.");
  await say(daniel, general, "Your key card still works.", { thread: 2, threadOnly: true });
  await daniel.pinMessage(general.id, 2, true);
  await say(daniel, await daniel.createDirect("maya"), "Lunch at noon?");

  const launch = await daniel.createGroup("launch", ["maya", "priya.n"]);
  await say(daniel, launch, "The release candidate is on staging. We ship on *Thursday* if nothing turns up.");
  await say(daniel, launch, "The notes are at https://example.com/releases");
  await say(priya, launch, "Checkout works on both phones. One label is cut off in German.");
  await say(maya, launch, "I’ll take that. It is the width of `PayButton`.", { replyTo: 4 });
  const checklist = new File(["Tag the release\nPublish the notes\n"], "checklist.txt", { type: "text/plain" });
  await priya.sendFile(launch.id, checklist, { caption: "Here is what is left." });
  await delivered(priya, launch.id);
  await say(daniel, launch, "Thanks, both. Last check tomorrow at ten.");
  await priya.react(launch.id, 2, "🚀");
  await maya.react(launch.id, 2, "🚀");
}

export async function addSampleData(url, tokenOf) {
  const open = (user) => Client.open({ url, token: () => tokenOf(user), store: new MemoryStore() });
  const clients = await Promise.all(Object.keys(names).map(open));
  try {
    for (const client of clients) await when(client, "connection", () => client.connection.status === "online");
    if (!clients[0].conversations().some((c) => c.title === "launch")) await write(clients);
  } finally {
    await Promise.all(clients.map((client) => client.logOut({ force: true })));
  }
}
