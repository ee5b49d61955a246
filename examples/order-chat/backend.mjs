// A shop's backend, which keeps one Parley conversation for each order. See README.md.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { Parley } from "../../clients/server/node/dist/index.js"; // in your app: "@parleychat/server"

const { PARLEY_URL, PARLEY_KEY, PORT } = process.env;
if (!PARLEY_URL || !PARLEY_KEY || !PORT) {
  console.error("set PARLEY_URL, PARLEY_KEY and PORT as README.md shows");
  process.exit(2);
}

// The shop's own data.
const users = new Map([
  ["shop", "Corner Shop"],
  ["ann", "Ann"],
  ["bob", "Bob"],
  ["cem", "Cem"],
]);
const orders = new Map([
  ["1001", { item: "Blue teapot", customer: "ann" }],
  ["1002", { item: "Desk lamp", customer: "bob" }],
]);

/** Returns the signed-in user. Replace this with a lookup of your session. */
const userOf = (url) => url.searchParams.get("user");

const parley = new Parley({ url: PARLEY_URL, key: PARLEY_KEY });

/** Creates an order's conversation, or returns the existing one. */
function conversationOf(number, order) {
  return parley.createConversationAs({
    as: "shop",
    kind: "group",
    title: `Order ${number}`,
    members: [order.customer],
    external_id: `order-${number}`,
    metadata: { item: order.item },
  });
}

/** Handles a call from the page, and returns the status and body of the response. */
async function api(url) {
  const user = userOf(url);
  if (!users.has(user)) return [401, { error: "Unknown user." }];
  if (url.pathname === "/token") return [200, await parley.createToken({ user, ttl: 3600 })];

  const number = url.searchParams.get("order");
  const order = orders.get(number);
  if (!order || !["shop", order.customer, order.courier].includes(user)) return [404, { error: "You have no such order." }];
  if (url.pathname === "/chat") {
    const { external_id } = await conversationOf(number, order);
    return [200, { parley: PARLEY_URL, externalId: external_id }];
  }
  if (url.pathname === "/courier" && user === "shop") {
    const { id } = await conversationOf(number, order);
    await parley.adminAddMembers(id, { users: ["cem"] });
    order.courier = "cem";
    return [200, {}];
  }
  return [404, { error: "Not found." }];
}

const read = (path) => readFileSync(new URL(path, import.meta.url));
const files = new Map([
  ["/", ["text/html; charset=utf-8", read("index.html")]],
  ["/page.js", ["text/javascript", read("page.js")]],
  ["/parley.js", ["text/javascript", read("../../clients/js/dist/index.js")]],
]);

await parley.importUsers({ users: [...users].map(([user, name]) => ({ user, name })) });

createServer(async (request, response) => {
  const json = (status, body) => response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
  try {
    const url = new URL(request.url, "http://shop");
    if (request.method === "POST") return json(...(await api(url)));
    if (!files.has(url.pathname)) return json(404, { error: "Not found." });
    const [type, content] = files.get(url.pathname);
    response.writeHead(200, { "Content-Type": type }).end(content);
  } catch (error) {
    console.error(error);
    json(500, { error: "The chat is unavailable." });
  }
}).listen(PORT, "127.0.0.1", () => console.log(`listening on http://127.0.0.1:${PORT}/?user=ann&order=1001`));
