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
