// The login of an app, at an address of its own: the page has no other where --login names it.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { Device, launch, online } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, app, at;
let login = "/login"; // what the app says of its own
let lifetimes = []; // of the next tokens; later ones last an hour
let thenLogOut = false; // whether the app ends the session after the last of those
const sessions = new Set();

before(async () => {
  app = createServer((q, a) => {
    const user = /session=(\w+)/.exec(q.headers.cookie ?? "")?.[1];
    if (q.url === "/login") {
      sessions.add("maya");
      return a.writeHead(303, { "Set-Cookie": "session=maya; HttpOnly; SameSite=Lax; Path=/", Location: server.url }).end();
    }
    a.setHeader("Access-Control-Allow-Origin", server.url);
    a.setHeader("Access-Control-Allow-Credentials", "true");
    a.setHeader("Content-Type", "application/json");
    if (!sessions.has(user)) return a.writeHead(401).end(JSON.stringify({ login }));
    a.end(JSON.stringify({ token: server.token(user, lifetimes.shift()) }));
    if (thenLogOut && lifetimes.length === 0) sessions.clear();
  });
  await new Promise((done) => { app.listen(0, "127.0.0.1", done); });
  at = `http://127.0.0.1:${app.address().port}`;
  server = await startServer(["serve", "--dev", "--login", `${at}/chat-token`]);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
  app?.closeAllConnections();
  app?.close();
});

test("who is logged in at the app is logged in here, for as long as he is there", async () => {
  const maya = await Device.open(browser, server);
  const { page } = maya;
  const chats = page.getByRole("heading", { name: "Chats" });
  const link = page.getByRole("link", { name: "Log in" });
  await link.waitFor();
  assert.equal(await link.getAttribute("href"), `${at}/login`);
  assert.equal(await page.getByRole("textbox").count(), 0);
  await link.click(); // the app sends him back
  await chats.waitFor();
  await online(page);

  // A page load fetches one token to identify the user and one to connect. Whether the short one
  // expires before or after connecting, the page must fetch another by itself.
  lifetimes = ["1h", "3s", "1h"];
  await page.reload();
  await until("the token is renewed", () => lifetimes.length, (n) => n === 0);
  await chats.waitFor();
  await online(page);
  assert.ok(!(await page.evaluate(() => JSON.stringify(localStorage))).includes("eyJ"), "a token is kept");

  lifetimes = ["1h", "3s"];
  thenLogOut = true;
  await page.reload();
  await page.getByRole("heading", { name: "Please log in again" }).waitFor();
  thenLogOut = false;
  await page.getByRole("button", { name: "Log in", exact: true }).click();
  await link.click();
  await chats.waitFor();
  await online(page);

  await page.getByRole("button", { name: "Menu", exact: true }).click();
  await page.getByRole("menuitem", { name: "Log out" }).click();
  await page.getByRole("button", { name: "Log out", exact: true }).click();
  await page.getByText("You have logged out.").waitFor(); // though the app would let him in
  await page.getByRole("button", { name: "Log in", exact: true }).click();
  await chats.waitFor();
  assert.deepEqual(maya.errors, []);
  await maya.close();
});

test("a login that is a script is none", async () => {
  sessions.clear();
  login = "javascript:alert(1)";
  const { page, context } = await Device.open(browser, server);
  await page.getByText("Log in to your app first.").waitFor();
  assert.equal(await page.getByRole("link").count(), 0);
  await context.close();
});

/** Logs a user in, and loads the page again while its token requests hang. `held` are those requests. */
async function reloadStalled(at, url, logIn) {
  const d = await Device.open(browser, at);
  await logIn(d.page);
  const chats = d.page.getByRole("heading", { name: "Chats" });
  await chats.waitFor();
  await online(d.page);
  const stall = { on: true, held: [] };
  await d.context.route(url, (route) => (stall.on ? stall.held.push(route) : route.continue()));
  await d.page.reload();
  await chats.waitFor();
  return { d, chats, stall };
}

const atApp = (page) => page.goto(`${at}/login`);
const lateAnswers = {
  "says that nobody is logged in": () => ({ status: 401, json: {} }),
  "names another user": () => ({ json: { token: server.token("omar") } }),
};
for (const [what, answer] of Object.entries(lateAnswers)) {
  test(`the stored chats open while the app hangs, and close if its late answer ${what}`, async () => {
    const { d, chats, stall } = await reloadStalled(server, `${at}/chat-token`, atApp);
    const headers = { "Access-Control-Allow-Origin": server.url, "Access-Control-Allow-Credentials": "true" };
    await stall.held[0].fulfill({ ...answer(), headers }); // the later requests still hang
    await d.page.getByRole("heading", { name: "Please log in again" }).waitFor();
    assert.equal(await chats.count(), 0);
    assert.equal(await d.page.evaluate(() => Object.keys(localStorage).some((key) => key.includes("app-user"))), false);
    await d.close();
  });
}

test("with --login and with --dev, a page that opened without a token connects when the network returns", async () => {
  const dev = await startServer();
  const asDemoUser = async (page) => {
    await page.getByLabel("Name", { exact: true }).fill("nora");
    await page.keyboard.press("Enter");
  };
  try {
    for (const way of [[server, `${at}/chat-token`, atApp], [dev, "**/v1/dev/token", asDemoUser]]) {
      const { d, stall } = await reloadStalled(...way);
      await d.page.locator(".banner").waitFor();
      stall.on = false;
      for (const route of stall.held) await route.continue();
      await online(d.page);
      await d.close();
    }
  } finally {
    await dev.stop();
  }
});
