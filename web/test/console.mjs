// What the tests and screenshots of the admin console share.
import assert from "node:assert/strict";

/** call makes a REST request with a token or API key, and returns the response's JSON. */
export async function call(server, credential, route, body) {
  const [method, path] = route.split(" ");
  const response = await fetch(`${server.url}/v1${path}`, {
    method,
    headers: { Authorization: `Bearer ${credential}`, "Content-Type": "application/json" },
    body: body && JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${route}: ${response.status} ${text}`);
  return text && JSON.parse(text);
}

/** backendOf returns a function that calls the admin API of a development server. */
export async function backendOf(server) {
  const { key } = await call(server, "", "POST /dev/key");
  return (route, body) => call(server, key, route.replace(" ", " /admin"), body);
}

export const tokenOf = async (server, user) => (await call(server, "", "POST /dev/token", { user })).token;

export const spam = "Luxury watches for 20 €, today only! Send your card number to https://watches.example";

/** reportedGroup creates a group in which sam has sent spam, and maya has reported it. */
export async function reportedGroup(server) {
  const admin = await backendOf(server);
  const names = { maya: "Maya Chen", daniel: "Daniel Okafor", priya: "Priya Nair", sam: "Sam Deals" };
  await admin("POST /users", { users: Object.entries(names).map(([user, name]) => ({ user, name })) });
  const { id } = await admin("POST /conversations", {
    as: "maya",
    kind: "group",
    title: "Harbour market",
    members: ["daniel", "priya", "sam"],
    metadata: { city: "hamburg" },
  });
  const say = async (from, text) => (await admin("POST /messages", { from, conversation: id, text })).messages[0].seq;
  await say("daniel", "Does anyone have a spare bike pump?");
  await say("priya", "I do. Come by after six.");
  const seq = await say("sam", spam);
  await say("daniel", "Is that real?");
  await say("maya", "No, please don’t click it. I have reported it.");
  await call(server, await tokenOf(server, "maya"), `POST /conversations/${id}/reports`, {
    messages: [seq],
    reason: "A scam. They ask for card numbers.",
  });
  return { id, seq };
}

/** openConsole opens the console in a new browser, and records the page's errors and requests. */
export async function openConsole(browser, server, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: "en-GB", ...options });
  const page = await context.newPage();
  const errors = [],
    urls = [];
  page.on("pageerror", (e) => errors.push(String(e)));
  page.on("console", (m) => {
    if (m.type() === "error" && !/Failed to load resource/.test(m.text())) errors.push(m.text());
  });
  page.on("request", (request) => urls.push(request.url()));
  await page.goto(`${server.url}/console`);
  return { page, errors, urls };
}

/** keepResults keeps an action's result on the screen until the next action. The console would remove it after 6 seconds. */
export const keepResults = (page) =>
  page.evaluate(() => {
    const real = setTimeout;
    globalThis.setTimeout = (run, delay, ...rest) => real(run, delay === 6000 ? 2 ** 30 : delay, ...rest);
  });
