// Logging in by OpenID Connect, against a real provider, with a server that has only a config file.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { serious } from "./axe.mjs";
import { bubble, Device, launch, long, longOnly, mark, menu, online, open, reconnect, title, write } from "./browser.mjs";
import { expire, session, startProvider } from "./provider.mjs";
import { startConfigured } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const brand = "Acme <i>$&</i> Chat";
let server, provider, browser, ann, bob;

async function start(options, more = "") {
  let provider;
  const server = await startConfigured(async ({ url, folder }) => {
    provider = await startProvider(url, options);
    writeFileSync(
      `${folder}/logo.svg`,
      '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 2 2"><circle cx="1" cy="1" r="1" fill="#fc0"/></svg>',
    );
    const branding = `brand-name: ${brand}\nbrand-logo: ${folder}/logo.svg\nbrand-color: "#ffcc00"`;
    return `issuer: ${provider.url}\noidc-client-id: parley\n${branding}\n${more}`;
  });
  return [server, provider];
}

before(async () => {
  [server, provider] = await start({}, "set-names: backend\nname-claim: name"); // so only the server can have set a name
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
  provider?.stop();
});

const clickLogIn = (page) => page.getByRole("button", { name: "Log in", exact: true }).click();
const alert = (page, text) => page.getByRole("alert").getByText(text).waitFor();

async function logIn(page, user) {
  await clickLogIn(page);
  await page.getByRole("link", { name: user }).click();
  await page.getByRole("heading", { name: "Chats" }).waitFor();
  await online(page);
}

async function person(user, at = server) {
  const d = await Device.open(browser, at);
  await logIn(d.page, user);
  return d;
}

async function begin(page, user, name) {
  await page.getByRole("button", { name: "New conversation" }).first().click();
  await page.getByLabel("Recipient").fill(user);
  await page.keyboard.press("Enter");
  await title(page, name);
}

test("two people log in, see each other's real names, and chat on after their tokens expire", async () => {
  provider.lifetime = 8;
  [ann, bob] = await Promise.all([person("ann"), person("bob")]);
  const firstExpiry = Date.now() + provider.lifetime * 1000;
  await begin(ann.page, "bob", "Bob <b>Stone</b>");
  await write(ann.page, "Hello Bob");
  await open(bob.page, "Ann Lee");
  await bubble(bob.page, "Hello Bob").waitFor();

  await until("the first tokens have expired", Date.now, (now) => now > firstExpiry);
  provider.lifetime = 3600;
  await write(bob.page, "Still here");
  await bubble(ann.page, "Still here").waitFor();
  await write(ann.page, "So am I");
  await bubble(bob.page, "So am I").waitFor();
  assert.deepEqual([...new Set(provider.renewals)].sort(), ["ann", "bob"]);
  assert.deepEqual([...provider.refusals, ...ann.errors, ...bob.errors], []);
  for (const d of [ann, bob])
    await until(
      "a lasting token",
      () => session(d.page),
      (s) => s.renewAt > Date.now() + 60_000,
    );
});

test("tabs that start together use the refresh token once", async () => {
  const before = provider.renewals.length;
  await expire(ann.page);
  const tabs = await Promise.all([ann.tab(), ann.tab()]);
  for (const tab of tabs) await tab.getByRole("heading", { name: "Chats" }).waitFor();
  await until(
    "a renewal",
    () => session(ann.page),
    (s) => s.renewAt > 0,
  );
  for (const tab of tabs) await tab.close();
  assert.deepEqual([provider.renewals.length - before, provider.refusals], [1, []]);
});

test("with the provider down, the messenger opens, says so, and sends when it is back", async () => {
  await expire(ann.page);
  provider.down = true;
  await ann.page.reload();
  await ann.page.getByText("Can’t reach the login provider").waitFor();
  await write(ann.page, "While it was down");
  await mark(ann.page, "While it was down", "queued");
  provider.down = false;
  await reconnect(ann.page);
  await bubble(bob.page, "While it was down").waitFor();
});

test("an unsent message and the open conversation survive an offline start and every failed login", async () => {
  const { page, context } = ann;
  const address = page.url();
  await page.evaluate(() => navigator.serviceWorker.ready);
  await expire(page);
  await context.setOffline(true);
  provider.down = true; // the emulation does not cover every request of a service worker's page
  await page.reload();
  await write(page, "Written offline");
  await mark(page, "Written offline", "queued");

  provider.gone.add("ann");
  provider.down = false;
  await context.setOffline(false);
  await page.getByRole("heading", { name: "Please log in again" }).waitFor();
  provider.gone.clear();
  await context.clearCookies(); // the provider asks again who is there

  provider.down = true;
  await clickLogIn(page);
  await alert(page, "Can’t reach the login provider");
  provider.down = false;

  await clickLogIn(page);
  await page.getByRole("link", { name: "deny" }).click();
  await alert(page, "cancelled or denied");

  await clickLogIn(page);
  await page.getByRole("link", { name: "deny" }).waitFor();
  await page.goto(`${server.url}/?code=stolen&state=wrong`);
  await alert(page, "was not started in this tab");

  const { state } = await page.evaluate(() => JSON.parse(sessionStorage.getItem("parley.oidc-attempt")));
  await page.goto(`${server.url}/?${new URLSearchParams({ code: "old", state, iss: provider.url })}`);
  await alert(page, "The login has expired");

  await logIn(page, "ann");
  assert.equal(page.url(), address);
  await bubble(bob.page, "Written offline").waitFor();
  assert.equal(await page.locator(".bubble", { hasText: "Written offline" }).count(), 1);
});

test("the operator's name, logo and colour are shown, as text and readably", async () => {
  const d = await Device.open(browser, server);
  await d.page.getByRole("button", { name: "Log in" }).waitFor();
  assert.equal(await d.page.getByRole("heading").textContent(), brand);
  assert.equal(await d.page.title(), brand);
  assert.match(await d.page.locator(".login-card img").evaluate((img) => img.decode().then(() => img.src)), /assets\/logo-/);
  const hue = await d.page
    .getByRole("button", { name: "Log in" })
    .evaluate((b) => parseFloat(getComputedStyle(b).backgroundColor.split(" ")[2]));
  assert.ok(hue > 80 && hue < 100, `the hue ${hue} is no yellow`);
  assert.deepEqual(await serious(d.page), []);
  await d.close();
  for (const colorScheme of long ? ["dark", "light"] : ["dark"]) {
    await bob.page.emulateMedia({ colorScheme });
    await bob.page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    assert.deepEqual(await serious(bob.page), []);
  }
  assert.ok((await bob.page.title()).endsWith(brand));
  const policy = (await fetch(server.url)).headers.get("content-security-policy");
  assert.deepEqual(policy.match(/https?:\/\/[^ ;]+/g), [provider.url]);
});

test("logging out revokes the refresh token and ends the provider's session", async () => {
  const { page } = bob;
  const before = provider.revoked;
  await menu(page, "Log out");
  await page.getByRole("dialog").getByRole("button", { name: "Log out", exact: true }).click();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("button", { name: "Log in", exact: true }).waitFor();
  assert.equal(provider.revoked, before + 1);
  assert.equal(await session(page), undefined);
});

test("an invitation survives the redirect, a name can come from UserInfo, and the user ID from another claim", longOnly, async () => {
  const [server, provider] = await start({ namesInIdToken: false }, "subject-claim: oid");
  try {
    const dora = await Device.open(browser, server);
    const page = await dora.tab("#join-abc");
    await clickLogIn(page);
    await page.getByRole("link", { name: "dora" }).click();
    await page.getByRole("dialog").waitFor();
    assert.equal(page.url(), `${server.url}/#join-abc`);
    await begin((await person("cem", server)).page, "oid-dora", "Dora Mertens");
  } finally {
    await server.stop();
    provider.stop();
  }
});
