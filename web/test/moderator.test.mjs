// The console on a production server whose user IDs are UUIDs, with moderators who sign in at a provider.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { violations } from "./axe.mjs";
import { launch, long, longOnly, photo } from "./browser.mjs";
import { call, openConsole } from "./console.mjs";
import { startProvider } from "./provider.mjs";
import { binary, startConfigured } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

const [ann, dora, ben, maya] = Array.from({ length: 4 }, () => randomUUID());
const parley = (...args) => execFileSync(binary, args, { encoding: "utf8", stdio: "pipe" }).trim();
let server, provider, browser, key, group;

const admin = (route, body) => call(server, key, route.replace(" ", " /admin"), body);
const as = async (user, route, body) => call(server, (await admin("POST /tokens", { user })).token, route, body);

async function upload(route, file) {
  const sha256 = createHash("sha256").update(file).digest("hex");
  const { url, media } = await as(ben, route, { type: "image/jpeg", size: file.length, sha256 });
  assert.ok((await fetch(server.url + url, { method: "PUT", body: file })).ok);
  return media;
}

before(async () => {
  server = await startConfigured(async ({ url, folder }) => {
    provider = await startProvider(url, { kind: "keycloak" });
    parley("keygen", `${folder}/keys.json`);
    return `issuer: ${provider.url}\noidc-client-id: parley\nsubject-claim: oid\nkeys: ${folder}/keys.json\naudit: true
moderators: [staff=read+messages+conversations+users+audit, trainees=read]`;
  });
  key = parley("key", "create", "backend", "--scope", "tokens,users,conversations,read", "--data", server.data);
  Object.assign(provider.people.ann, { oid: ann, groups: ["everyone", "staff"] });
  Object.assign(provider.people.dora, { oid: dora, groups: ["trainees"] });
  browser = await launch();

  const blank = await browser.newPage();
  const { buffer } = await photo(blank, 480, 320);
  await blank.close();
  await admin("POST /users", {
    users: [
      { user: ben, name: "Ben Marsh" },
      { user: maya, name: "Maya Chen", picture: "https://pictures.example/maya" },
    ],
  });
  await as(ben, "PATCH /profile", { picture: `media:${await upload("POST /me/picture", buffer)}` });
  await admin("POST /conversations", { as: maya, kind: "direct", peer: ben });
  group = `/conversations/${(await admin("POST /conversations", { as: maya, kind: "group", title: "Harbour market", members: [ben] })).id}`;
  const data = btoa(JSON.stringify({ caption: "Look at this", files: [{ name: "lake.jpg" }] }));
  const { seq } = await as(ben, `POST ${group}/messages`, { kind: "image", data, media: [await upload(`POST ${group}/media`, buffer)] });
  await as(maya, `POST ${group}/reports`, { messages: [seq], reason: "This is my photo." });
});

after(async () => {
  await browser?.close();
  await server?.stop();
  provider?.stop();
});

const click = (page, role, name) => page.getByRole(role, { name, exact: true }).click();
const visit = (page, screen) => click(page.getByRole("navigation", { name: "Console" }), "link", screen);
const shows = (page, text) => page.getByText(text).first().waitFor();
const widthOf = (image) => image.evaluate((img) => img.decode().then(() => img.naturalWidth));

async function signIn(page, user) {
  await click(page, "button", "Sign in with your account");
  await click(page, "link", user);
}

/** Waits for texts, and checks that the screen shows no ID and fits its width. */
async function check(page, ...texts) {
  for (const text of texts) await shows(page.getByRole("main"), text);
  await page.locator(".loading").first().waitFor({ state: "detached" });
  const { text, wide } = await page.evaluate(() => ({
    text: [document.body.innerText, ...[...document.querySelectorAll("input:not([type])")].map((input) => input.value)].join("\n"),
    wide: document.documentElement.scrollWidth > innerWidth,
  }));
  assert.doesNotMatch(text, /[\da-f]{8}/);
  assert.equal(wide, false, page.url());
  if (long) assert.deepEqual(await violations(page), [], page.url());
}

async function act(page, button, label, question) {
  await page.getByRole("button", { name: button }).click();
  await check(page, question);
  await click(page.getByRole("dialog"), "button", label);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

test("a moderator signs in, finds a person by name, looks at a reported photo and acts, and reads no ID", async () => {
  const { page, errors, urls } = await openConsole(browser, server, { viewport: { width: 390, height: 844 } });
  await check(page, "Use an API key");
  await signIn(page, "ann");
  await check(page, "Ben Marsh", "Maya Chen");

  await visit(page, "Users");
  await page.getByLabel("Name or ID").fill("ben márs");
  await page.keyboard.press("Enter");
  await click(page.getByRole("list", { name: "Found users" }), "link", "Ben Marsh");
  await check(page, "No devices.");
  assert.equal(await widthOf(page.locator(".heading img")), 480);
  await click(page, "link", "Show their conversations");
  await check(page, "Harbour market");
  await click(page, "link", "Harbour market");
  await check(page, "2 members", "Look at this");

  await visit(page, "Reports");
  await click(page, "link", "Report 1");
  const image = page.locator(".copies .photo img");
  const filter = () => image.evaluate((img) => getComputedStyle(img).filter);
  assert.equal(await widthOf(image), 480);
  assert.match(await filter(), /^blur/);
  await check(page, "This is my photo.");
  await image.click();
  await check(page, "Hide photo");
  assert.equal(await filter(), "none");

  await act(page, "Delete message", "Delete", "from Ben Marsh?");
  await shows(page, "Removed by a moderator.");
  await visit(page, "Reports");
  await click(page, "link", "Report 1");
  assert.equal(await widthOf(image), 480);
  await act(page, "Suspend Ben Marsh", "Suspend", "Suspend Ben Marsh?");
  assert.equal((await admin(`GET /users/${ben}`)).suspended, true);
  await click(page, "button", "Close report");
  await shows(page, "No open reports.");

  await visit(page, "Audit");
  await page.getByLabel("Moderator").fill("ann");
  await page.getByRole("button", { name: "Ann Lee" }).waitFor();
  await check(page, "backend");
  await page.keyboard.press("Enter");
  await page.getByText("backend").first().waitFor({ state: "detached" });
  await check(page, "Close report");
  const rows = await page
    .locator("tbody tr")
    .evaluateAll((all) => all.map((tr) => [1, 2, 3, 5].map((i) => tr.cells[i].innerText).join(" ")));
  assert.deepEqual(
    rows.map((row) => row.replace(/[\s\d]+/g, " ")),
    [
      "Ann Lee Close report Harbour market report Done",
      "Ann Lee Suspend user Ben Marsh Done",
      "Ann Lee Delete message Harbour market message Done",
      "Ann Lee Sign in Done",
    ],
  );
  await page.getByLabel("Include reads").check();
  await click(page, "button", "Filter");
  await check(page, "Open attachment");

  assert.deepEqual([errors, urls.filter((url) => !url.startsWith(server.url) && !url.startsWith(provider.url))], [[], []]);
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify([localStorage, sessionStorage])), /eyJ/);
  await page.context().close();
});

test("a user without the claim is refused, and a moderator has only their scopes for as long as they have them", longOnly, async () => {
  const { page } = await openConsole(browser, server);
  await signIn(page, "bob");
  await check(page, "This account is not a moderator.");
  await signIn(page, "dora");
  await visit(page, "Users");
  await click(page, "link", "Maya Chen");
  await shows(page, "No devices.");
  await page.reload(); // returns through the provider to the same screen
  await check(page, "Maya Chen", "No devices.");
  assert.equal(
    await page
      .getByRole("button", { name: "Suspend" })
      .or(page.getByRole("link", { name: "Audit" }))
      .count(),
    0,
  );

  const body = '<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>';
  await page.route("https://pictures.example/*", (route) => route.fulfill({ contentType: "image/svg+xml", body }));
  await page.getByLabel("Load external pictures").check();
  assert.equal(await widthOf(page.locator(".heading img")), 7);

  await admin(`PUT /users/${dora}/suspension`);
  await visit(page, "Users");
  await check(page, "Your account is suspended.");
  await admin(`DELETE /users/${dora}/suspension`);
  await signIn(page, "dora");
  await check(page, "Maya Chen");

  provider.people.dora.groups = [];
  await page.clock.setFixedTime(Date.now() + provider.lifetime * 1000); // the token is due for renewal
  await page.goto(`${server.url}/console/#reports`);
  await shows(page, "This account is not a moderator.");
  await page.context().close();
});

test("a refusal names the token's claims, and says whether the moderator claim is missing or differs", longOnly, async () => {
  const { page } = await openConsole(browser, server, { viewport: { width: 390, height: 844 } });
  await signIn(page, "bob");
  await check(page, "has no claim “groups”", "--oidc-scopes", /Claims in the token: .*oid, .*sub/);
  provider.people.cem.groups = ["Staff"];
  await signIn(page, "cem");
  await check(page, "No value of the claim “groups” matches", /Claims in the token: .*groups/);
  await page.context().close();
});

test("the console and the messenger name an ID token above 8 KiB", longOnly, async () => {
  provider.people.cem.groups = ["staff", ...Array.from({ length: 200 }, () => randomUUID())];
  const cause = /the ID token has \d+ bytes, and the server accepts at most 8 KiB/;
  const { page } = await openConsole(browser, server);
  await signIn(page, "cem");
  await check(page, cause);
  await page.context().clearCookies();
  await page.goto(server.url);
  await click(page, "button", "Log in");
  await click(page, "link", "cem");
  await shows(page, cause);
  await page.context().close();
});
