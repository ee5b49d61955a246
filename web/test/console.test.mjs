// The admin console, as a moderator uses it.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { violations } from "./axe.mjs";
import { launch, long } from "./browser.mjs";
import { backendOf, call, keepResults, openConsole, reportedGroup, spam, tokenOf } from "./console.mjs";
import { binary, startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const markup = `<img src=x onerror=hacked=1><script>hacked=1</script>"'&lt;`;
const hostile = `../${markup}?#%`;
const phone = { viewport: { width: 360, height: 740 }, colorScheme: "dark" };

let directory, site, siteURL, server, browser, admin, group;

before(async () => {
  // Another origin. It serves a page with a frame, and is a webhook receiver that fails.
  site = createServer((request, response) => {
    response
      .writeHead(request.method === "GET" ? 200 : 500, { "Content-Type": "text/html" })
      .end(`<iframe src="${server?.url}/console/"></iframe>`);
  });
  await new Promise((done) => {
    site.listen(0, "127.0.0.1", done);
  });
  siteURL = `http://127.0.0.1:${site.address().port}`;
  directory = mkdtempSync(join(tmpdir(), "parley-web-console-"));
  writeFileSync(join(directory, "secret"), `whsec_${randomBytes(32).toString("base64")}`, { mode: 0o600 });
  server = await startServer([
    "serve",
    "--dev",
    "--origin",
    "*",
    "--webhook-url",
    siteURL,
    "--webhook-secret-file",
    join(directory, "secret"),
  ]);
  browser = await launch();
  admin = await backendOf(server);
  group = await reportedGroup(server);
});

after(async () => {
  await browser?.close();
  await server?.stop();
  site?.close();
  if (directory) rmSync(directory, { recursive: true });
});

const click = (page, role, name) => page.getByRole(role, { name, exact: true }).click();
const visit = (page, screen) => page.getByRole("navigation", { name: "Console" }).getByRole("link", { name: screen }).click();
const shows = (page, text) => page.getByText(text).first().waitFor();

async function confirm(page, button, label) {
  await click(page, "button", button);
  await click(page.getByRole("dialog"), "button", label);
}

/** check waits until the screen has loaded, and checks its accessibility, its width and that no text became markup. */
async function check(page, ...texts) {
  for (const text of texts) await shows(page, text);
  await page.locator(".loading").first().waitFor({ state: "detached" });
  assert.deepEqual(await violations(page), [], page.url());
  assert.deepEqual(
    await page.evaluate(() => ({
      hacked: globalThis.hacked,
      wide: document.documentElement.scrollWidth > innerWidth,
      foreign: document.querySelectorAll("body script, img[src=x], a:not([href^='#'])").length,
    })),
    { hacked: undefined, wide: false, foreign: 0 },
    page.url(),
  );
}

const keyCommand = (...args) => execFileSync(binary, ["key", ...args, "--data", server.data], { encoding: "utf8", stdio: "pipe" }).trim();
const statusOf = async (credential, path) =>
  (await fetch(`${server.url}/v1${path}`, { headers: { Authorization: `Bearer ${credential}` } })).status;

/** connectOnce gives a user a device. */
async function connectOnce(user, name) {
  const page = await browser.newPage();
  await page.goto(`${server.url}/healthz`);
  await page.evaluate(
    ([url, token]) =>
      new Promise((done, fail) => {
        Object.assign(new WebSocket(url, ["parley.v1.json", `parley.token.${token}`]), { onmessage: () => done(), onerror: fail });
      }),
    [
      `${server.url.replace("http", "ws")}/ws?${new URLSearchParams({ device: randomBytes(16).toString("hex"), name })}`,
      await tokenOf(server, user),
    ],
  );
  await page.close();
}

test("a moderator handles a report from start to end", async () => {
  const { page, errors } = await openConsole(browser, server);
  const stored = async () => (await admin(`GET /conversations/${group.id}/messages?after=${group.seq - 1}&limit=1`)).messages[0];
  await check(page, "Open (1)", "A scam.");
  await click(page, "link", "Report 1");
  await check(page, "Harbour market", "spare bike pump", "Is that real?", "Sam Deals");
  await shows(page.locator(".reported"), spam);

  await click(page, "button", `Delete message ${group.seq}`);
  await check(page, `Delete message ${group.seq} from Sam Deals?`);
  await page.keyboard.press("Enter"); // Cancel has the focus
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal((await stored()).text, spam);

  await confirm(page, `Delete message ${group.seq}`, "Delete");
  await shows(page.locator(".reported"), "Removed by a moderator.");
  await shows(page.locator(".copies"), spam);
  assert.equal((await stored()).deleted, true);

  await confirm(page, "Ban Sam Deals", "Ban");
  await page.getByRole("button", { name: "Lift ban Sam Deals" }).waitFor();
  assert.deepEqual(await admin(`GET /conversations/${group.id}/bans`), { users: ["sam"] });

  const token = await tokenOf(server, "sam");
  assert.equal(await statusOf(token, "/profile"), 200);
  await confirm(page, "Suspend Sam Deals", "Suspend");
  await page.getByRole("button", { name: "Reinstate Sam Deals" }).waitFor();
  assert.notEqual(await statusOf(token, "/profile"), 200);

  await click(page, "button", "Close report");
  await check(page, "No open reports.");

  await server.kill();
  await server.start();
  await page.reload();
  await shows(page, "No open reports.");
  await click(page, "link", "Closed");
  await click(page, "link", "Report 1");
  await click(page, "button", "Reinstate Sam Deals");
  await page.getByRole("button", { name: "Suspend Sam Deals" }).waitFor();
  assert.equal(await statusOf(token, "/profile"), 200);
  await click(page, "button", "Reopen report");
  await page.getByRole("button", { name: "Close report" }).waitFor();
  assert.deepEqual(errors, []);
  await page.context().close();
});

test("every screen is accessible, and shows hostile names and texts as text", async () => {
  await admin("POST /users", { users: [{ user: hostile, name: markup }] });
  const { id } = await admin("POST /conversations", {
    as: hostile,
    kind: "group",
    title: markup,
    members: ["maya"],
    external_id: markup,
    metadata: { note: markup },
  });
  const send = async (draft) => (await admin("POST /messages", { from: hostile, conversation: id, ...draft })).messages[0].seq;
  const image = (body) => send({ kind: "image", data: Buffer.from(body).toString("base64") });
  const messages = [
    await send({ text: `${markup} javascript:alert(1) https://evil.example \u202e${"W".repeat(400)}` }),
    await image(JSON.stringify({ caption: `Caption ${markup}`, files: [{ name: { not: "text" } }] })),
    await image("null"),
    await image("{"),
  ];
  await call(server, await tokenOf(server, "maya"), `POST /conversations/${id}/reports`, { messages, reason: `Reason ${markup}` });
  const device = `Phone ${markup.slice(0, 28)}`;
  await connectOnce(hostile, device);

  for (const options of long ? [phone, { ...phone, colorScheme: "light" }, { colorScheme: "dark" }, {}] : [phone]) {
    const { page, errors, urls } = await openConsole(browser, server, options);
    await check(page, `Reason ${markup}`);
    await click(page, "link", "Report 2");
    await check(page, `Reason ${markup}`, `Caption ${markup}`, "javascript:alert(1)");
    await visit(page, "Users");
    await check(page, markup);
    await click(page, "link", markup);
    await check(page, device);
    await click(page, "button", "Suspend");
    await check(page, `Suspend ${markup}?`);
    await page.keyboard.press("Escape");
    await click(page, "link", "Show their conversations");
    await page.getByRole("link", { name: markup, exact: true }).waitFor();
    await check(page);
    assert.equal(await page.getByRole("link", { name: "Harbour market" }).count(), 0);
    await click(page, "link", markup);
    await check(page, "2 members", `Caption ${markup}`);
    await visit(page, "Events");
    await check(page, "Failing");
    await visit(page, "Cluster");
    await check(page, "standalone server");
    await visit(page, "Activity");
    await page.getByRole("img", { name: /^Requests per second: peak (?!0$)/ }).waitFor();
    await check(page);
    await click(page, "button", "Sign out");
    await check(page, "Use the development key");
    assert.deepEqual(
      [errors, urls.filter((url) => !url.startsWith(`${server.url}/console`) && !url.startsWith(`${server.url}/v1/`))],
      [[], []],
    );
    await page.context().close();
  }

  const { page } = await openConsole(browser, server);
  await visit(page, "Users");
  await page.getByLabel("Name or ID").fill(hostile);
  await page.keyboard.press("Enter");
  await click(page.getByRole("list", { name: "Found users" }), "link", markup);
  await confirm(page, `Revoke ${device}`, "Revoke");
  await shows(page, "No devices.");
  await visit(page, "Conversations");
  await page.getByLabel("Metadata").fill(`note:${markup}`);
  await page.keyboard.press("Enter");
  await page.getByRole("link", { name: "Harbour market" }).waitFor({ state: "detached" });
  await click(page, "link", markup);
  await confirm(page, "Delete conversation", "Delete conversation");
  await shows(page, "Harbour market");
  await visit(page, "Reports");
  await click(page, "link", "Report 2");
  await shows(page, "This conversation does not exist.");
  await click(page, "button", "Close report");
  await shows(page, "Open (1)");
  await page.context().close();
});

test("a key for all tenants shows one tenant at a time", async () => {
  const key = keyCommand("create", "service", "--all-tenants", "--scope", "read");
  await until(
    "the server knows the key",
    () => statusOf(key, "/admin/usage"),
    (status) => status === 200,
  );
  for (const [tenant, name] of Object.entries({ 7: "Ann of Acme", 8: "Ann of Globex" })) {
    const { token } = await call(server, "", "POST /dev/token", { user: "ann", tenant: Number(tenant) });
    await call(server, token, "PATCH /profile", { name });
  }
  const { page, errors } = await openConsole(browser, server);
  await click(page, "button", "Sign out");
  await page.getByLabel("API key").fill(key);
  await page.getByLabel("Tenant").fill("07");
  assert.match(await page.getByLabel("Tenant").evaluate((field) => field.validationMessage), /leading zeros/);
  await page.getByLabel("Tenant").fill("7");
  await click(page, "button", "Sign in");
  await visit(page, "Users");
  await page.getByRole("link", { name: "Ann of Acme" }).click();
  await check(page, "Tenant 7", "Ann of Acme");
  await page.getByLabel("Other tenant").fill("8");
  await click(page, "button", "Switch");
  await page.setViewportSize(phone.viewport);
  await check(page, "Tenant 8", "Ann of Globex");
  assert.equal(new URL(page.url()).hash, "#users");
  assert.equal(await page.getByText(/Acme|Maya/).count(), 0);
  await visit(page, "Reports");
  await page.evaluate(() => history.go(-2)); // to ann of tenant 7
  await shows(page.getByRole("main"), "Ann of Globex");
  assert.equal(new URL(page.url()).hash, "#users");
  assert.equal(await page.getByRole("heading", { level: 1 }).innerText(), "Users");
  assert.deepEqual(errors, []);
  await page.context().close();
});

test("a key does what its scopes allow, is stored nowhere, and stops working when revoked", async () => {
  const key = keyCommand("create", "reader", "--scope", "read");
  await until(
    "the server knows the key",
    () => statusOf(key, "/admin/reports"),
    (status) => status === 200,
  );
  const { page, urls } = await openConsole(browser, server);
  const signIn = async (text) => {
    await page.getByLabel("API key").fill(text);
    await click(page, "button", "Sign in");
  };
  await click(page, "button", "Sign out");
  await signIn("parley_wrong_key");
  await shows(page, "does not accept this API key");
  await signIn(key);
  await click(page, "link", "Report 1");
  await shows(page, "spare bike pump");
  await confirm(page, "Suspend Sam Deals", "Suspend");
  await check(page, "This API key lacks the scope “users”.");
  await click(page, "button", "Cancel");
  await click(page, "button", "Close report");
  await shows(page, "This API key lacks the scope “messages”.");
  await visit(page, "Conversations");
  await shows(page, "This API key lacks the scope “conversations”.");
  await visit(page, "Users");
  await shows(page, "Maya Chen");

  assert.deepEqual(
    await page.evaluate(async () => [
      localStorage.length,
      sessionStorage.length,
      await indexedDB.databases(),
      await caches.keys(),
      history.state,
    ]),
    [0, 0, [], [], null],
  );
  assert.deepEqual([await page.context().cookies(), [page.url(), ...urls].filter((url) => url.includes("parley_"))], [[], []]);

  keyCommand("revoke", key.split("_")[1]);
  await until(
    "the server refuses the key",
    () => statusOf(key, "/admin/reports"),
    (status) => status === 401,
  );
  await visit(page, "Reports");
  await shows(page, "no longer accepts your API key");
  await page.context().close();
});

test("a page of another origin can neither frame the console nor get the development key", async () => {
  const page = await browser.newPage();
  await page.goto(siteURL);
  assert.equal(await page.frames()[1].locator("#app").count(), 0);
  const read = await page.evaluate(
    (url) =>
      Promise.all(
        ["application/json", "text/plain"].map((type) =>
          fetch(`${url}/v1/dev/key`, { method: "POST", headers: { "Content-Type": type } }).then(
            (r) => r.text(),
            () => "refused",
          ),
        ),
      ),
    server.url,
  );
  assert.deepEqual(read, ["refused", "refused"]);
  await page.close();
});

test("the messenger knows nothing of the console, which is not served when off", async () => {
  for (const path of ["/", "/sw.js"]) assert.doesNotMatch(await (await fetch(server.url + path)).text(), /console\//);
  const script = /assets\/[^"]+\.js/.exec(await (await fetch(`${server.url}/console/`)).text())[0];
  const off = await startServer(["serve", "--keys", join(server.data, "dev.key")]);
  try {
    for (const path of ["", "/", "/index.html", `/${script}`]) assert.equal((await fetch(`${off.url}/console${path}`)).status, 404, path);
  } finally {
    await off.stop();
  }
});

test("a moderator reads a notice, downloads its file, and sets a conversation's controls", async () => {
  const users = [{ user: "buyer" }, { user: "shop", service: true }];
  const { id } = await admin("POST /conversations", { kind: "group", title: "Order 7", users });
  const chat = `/conversations/${id}`;
  const pdf = "%PDF-1.4\n%%EOF\n";
  const sha256 = createHash("sha256").update(pdf).digest("hex");
  const { url, media } = await admin(`POST ${chat}/media`, { from: "shop", type: "application/pdf", size: pdf.length, sha256 });
  await fetch(server.url + url, { method: "PUT", body: pdf });
  const data = btoa(JSON.stringify({ files: [{ name: "invoice.pdf" }] }));
  await admin(`POST ${chat}/send`, {
    from: "shop",
    notice: true,
    kind: "document",
    data,
    media: [media],
    card: { type: "shop.order", markup },
  });

  const { page, errors } = await openConsole(browser, server, phone);
  await page.goto(`${server.url}/console/#conversations?id=${id}`);
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download" }).click()]);
  assert.deepEqual([download.suggestedFilename(), readFileSync(await download.path(), "utf8")], ["invoice.pdf", pdf]);

  await confirm(page, "Freeze", "Freeze");
  await confirm(page, "Silence buyer", "Silence");
  await check(page, "Notice", "shop.order", "1 member and 1 service account", "Frozen by the backend", "Silenced until");
  await click(page, "button", "Unfreeze");
  await shows(page, /^Open$/);
  await click(page, "button", "Change controls");
  await page.getByLabel("Slow mode, in seconds").fill("30");
  await page.getByLabel("Attach files").selectOption("nobody");
  await click(page.getByRole("dialog"), "button", "Change controls");
  await shows(page, "Attach files: nobody");
  assert.deepEqual((await admin(`GET ${chat}`)).controls, { slow_mode: 30, permissions: { attach: "nobody" } });

  await click(page, "button", "Ban buyer");
  await page.getByLabel("Duration").selectOption("7 days");
  await click(page.getByRole("dialog"), "button", "Ban");
  await shows(page, /^until /);
  assert.equal(Math.round((new Date((await admin(`GET ${chat}/bans`)).until.buyer) - Date.now()) / 86_400_000), 7);
  assert.deepEqual(errors, []);
  await page.context().close();
});

test("the audit screen filters records, and says when the log is off", async () => {
  const { page, errors } = await openConsole(browser, server, { ...phone, timezoneId: "Europe/Berlin" });
  const record = { at: "2026-01-02T12:00:00Z", key_id: "1f", key_name: markup, operation: "ban", users: [hostile], status: 204 };
  record.returned = [crypto.randomUUID(), crypto.randomUUID()];
  // This record is a mock, for its fixed time. moderator.test.mjs reads a real log.
  await page.route(/admin\/audit\?/, (route) => route.fulfill({ json: { records: [record], cursor: "next" } }));
  await visit(page, "Audit");
  await check(page, markup, "13:00:00", "Done", "2 conversations");
  await page.getByLabel("User", { exact: true }).fill("sam");
  await page.getByLabel("Since").fill("2026-01-02T10:00");
  const [request] = await Promise.all([page.waitForRequest(/audit.*user=/), click(page, "button", "Filter")]);
  assert.deepEqual(Object.fromEntries(new URL(request.url()).searchParams), {
    changes: "true",
    user: "sam",
    since: "2026-01-02T09:00:00.000Z",
    limit: "50",
  });
  assert.match(await page.getByRole("link", { name: "Next page" }).getAttribute("href"), /cursor=next/);
  await page.unrouteAll();
  await visit(page, "Audit");
  await shows(page, "The audit log is off.");
  assert.deepEqual(errors, []);
  await page.context().close();
});

test("a moderator sees cards and threads as members do, and looks into their author", async () => {
  const { page, errors } = await openConsole(browser, server);
  await admin("POST /users", { users: [{ user: "tom", name: "Tom Berg" }] });
  const { id } = await admin("POST /conversations", { as: "maya", kind: "group", title: "Allotments", members: ["tom"] });
  const chat = `/conversations/${id}`;
  const send = async (draft) => (await admin(`POST ${chat}/send`, { from: "tom", ...draft })).seq;
  const image = (await page.screenshot({ type: "jpeg", clip: { x: 0, y: 0, width: 120, height: 60 } })).toString("base64");
  const url = "https://seeds.example/offer";
  const link = await send({ text: `Buy at ${url}`, card: { type: "link", url, title: "Miracle seeds", description: markup, image } });
  const poll = await send({ text: "Which day?", card: { type: "poll", question: "Which day?", options: ["Saturday", "Sunday"] } });
  await admin(`PUT ${chat}/messages/${poll}/votes/maya`, { options: [1] });
  await send({ text: "Here", reply_to: poll, card: { type: "location", latitude: 53.5, longitude: 9.9, name: "The old shed" } });
  const reply = await send({ text: "Pay me first", thread: link });
  await admin(`PUT ${chat}/messages/${reply}/reactions/maya`, { emoji: "👎" });
  await call(server, await tokenOf(server, "maya"), `POST ${chat}/reports`, { messages: [reply, poll], reason: "Asks for money" });

  await page.goto(`${server.url}/console/#users?id=tom`);
  await check(page, "Asks for money");
  await page.getByRole("link", { name: /^Report \d/ }).click();
  await check(
    page,
    "Miracle seeds",
    "Poll · 1 voter",
    /Sunday\s*1 vote/,
    "The old shed",
    "53.5, 9.9",
    "1 reply",
    "👎 1",
    "Tom Berg: Which day?",
  );
  assert.equal(await page.getByAltText("Preview").evaluate((img) => img.decode().then(() => img.naturalWidth)), 120);
  assert.doesNotMatch(await page.getByRole("main").innerText(), /"type"|\/9j\//);
  await click(page, "button", "In a thread: show it");
  await check(page, "Back to the conversation", "Miracle seeds");
  assert.equal(await page.locator(".messages > li").count(), 2);

  await click(page, "button", "Suspend Tom Berg");
  await page.getByLabel("Duration").selectOption("7 days");
  await page.getByLabel("Reason").fill("Second warning");
  await keepResults(page);
  await click(page.getByRole("dialog"), "button", "Suspend");
  await shows(page, "was suspended.");
  assert.equal(Math.round((Date.parse((await admin("GET /users/tom")).suspension.until) - Date.now()) / 86_400_000), 7);
  await page.goBack();
  for (const [everywhere, words, found] of [
    [false, "pay", "Pay me first"],
    [true, "buy", "Miracle seeds"],
  ]) {
    await page.getByLabel("Also archived").setChecked(everywhere);
    await page.getByLabel("Words in their messages").fill(words);
    await click(page, "button", "Search");
    await shows(page.getByRole("list", { name: "Found messages" }), found);
  }
  await check(page, "Second warning", "Allotments");
  await page.setViewportSize(phone.viewport);
  await click(page, "link", "In context");
  await check(page, "The old shed");
  assert.deepEqual(errors, []);
  await page.context().close();
});

test("a conversation on hold shows versions and a waiting erasure, and offers no deletion", async () => {
  const key = keyCommand("create", "counsel", "--scope", "holds");
  await until(
    "the server knows the key",
    () => statusOf(key, "/admin/users"),
    (status) => status === 403,
  );
  await admin("POST /users", { users: [{ user: "uwe" }] });
  const { id } = await admin("POST /conversations", { as: "maya", kind: "group", title: "Offers", members: ["uwe"] });
  const chat = `/conversations/${id}`;
  const { seq } = await admin(`POST ${chat}/send`, { from: "uwe", text: "I can offer 90" });
  await call(server, await tokenOf(server, "uwe"), `PATCH ${chat}/messages/${seq}`, { text: "I can offer 80" });
  await call(server, key, `PUT /admin${chat}/hold`);
  await admin("DELETE /users/uwe?messages=true");

  const { page, errors } = await openConsole(browser, server);
  await visit(page, "Users");
  await shows(page.getByRole("row", { name: /uwe/ }), "Waits for a hold");
  await click(page, "link", "uwe");
  await page.getByLabel("Words in their messages").fill("offer");
  await click(page, "button", "Search");
  await check(page, "Waits for a hold", "I can offer 80");
  assert.equal(
    await page
      .getByRole("alert")
      .or(page.getByRole("button", { name: "Suspend" }))
      .count(),
    0,
  );
  await click(page, "link", "In context");
  await click(page, "button", `Versions of message ${seq}`);
  await check(page, "On hold", "Original", "I can offer 90");
  assert.equal(await page.getByRole("button", { name: /^Delete/ }).count(), 0);
  assert.deepEqual(errors, []);
  await page.context().close();
});

test("a screen takes the focus as it appears, and so never from a field in use", async () => {
  const { page } = await openConsole(browser, server);
  await visit(page, "Reports");
  const focused = await page.evaluate(
    () =>
      new Promise((done) => {
        const look = () => document.querySelector("h1")?.textContent === "Users" && done(document.activeElement.tagName);
        new MutationObserver(look).observe(document.body, { childList: true, subtree: true });
        location.hash = "#users";
      }),
  );
  assert.equal(focused, "H1");
  await page.context().close();
});
