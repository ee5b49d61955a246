// Logging in and out at providers with the quirks of provider-quirks.mjs, in the messenger and the console.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { Device, launch, longOnly, menu, online } from "./browser.mjs";
import { call } from "./console.mjs";
import { quirks } from "./provider-quirks.mjs";
import { expire, session, startProvider } from "./provider.mjs";
import { startConfigured } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let browser;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());

/** The `prompt` of each visit to the login page, for a login, a logout and another login. */
const prompts = {
  standard: ["", "consent", "login", "consent"],
  keycloak: ["", "", "login", ""],
  auth0: ["", "login"],
  entra: ["", "login"],
  google: ["", "select_account", "consent"],
  cognito: ["", "login"],
  okta: ["", "login"],
};

async function start(t, kind, more = "") {
  let provider;
  t.after(() => provider?.stop());
  const server = await startConfigured(async ({ url, folder }) => {
    provider = await startProvider(url, { kind });
    const { secret } = quirks[kind];
    if (secret) writeFileSync(`${folder}/secret`, `${secret}\n`);
    return `issuer: ${provider.url}\noidc-client-id: parley\n${secret ? `oidc-client-secret-file: ${folder}/secret` : ""}\n${more}`;
  });
  t.after(() => server.stop());
  const device = await Device.open(browser, server);
  t.after(() => device.close());
  await device.context.route(/^https:/, (route) => route.abort()); // pictures
  return { provider, server, page: device.page };
}

/** Waits for an element, and fails at once if the page or the provider shows an error instead. */
async function reach(page, role, name) {
  const wanted = page.getByRole(role, { name, exact: true });
  const error = page.locator(".login-card [role=alert], .sign-in [role=alert], #error");
  await wanted.or(error).first().waitFor();
  assert.deepEqual(await error.allTextContents(), []);
  return wanted;
}

const click = async (page, role, name) => (await reach(page, role, name)).click();

async function logIn(page) {
  await click(page, "button", "Log in");
  await click(page, "link", "ann");
  await reach(page, "heading", "Chats");
  await online(page);
}

for (const [kind, { secret, noLogout }] of Object.entries(quirks)) {
  test(`${kind}: a user logs in, out and in again, keeps their session, and has a name that is no address`, longOnly, async (t) => {
    const { provider, server, page } = await start(t, kind);
    await logIn(page);
    await menu(page, "Log out");
    await page.getByRole("dialog").getByRole("button", { name: "Log out", exact: true }).click();
    if (!noLogout) await click(page, "button", "Sign out");
    await logIn(page);

    const { idToken } = await session(page);
    const profile = () => call(server, idToken, "GET /profile");
    if (kind === "auth0") assert.equal((await profile()).name, undefined);
    else await until("the name", profile, ({ name }) => name === "Ann Lee");
    assert.equal((await profile()).picture, undefined);
    assert.deepEqual(
      provider.logins.map(({ prompt = "" }) => prompt),
      prompts[kind],
    );

    await expire(page);
    await page.reload();
    await until(
      "a renewal",
      () => session(page),
      (s) => s.renewAt > 0,
    );
    assert.deepEqual(provider.renewals, ["ann"]);
    if (secret) assert.ok(!(await page.content()).includes(secret));
  });

  test(`${kind}: a moderator signs in to the console and out, and their token is in no URL`, longOnly, async (t) => {
    const { provider, server, page } = await start(t, kind, "moderators: staff");
    provider.people.ann.groups = ["staff"];
    const urls = [];
    page.on("request", (request) => urls.push(request.url()));
    await page.goto(`${server.url}/console/`);
    await click(page, "button", "Sign in with your account");
    await click(page, "link", "ann");
    await reach(page, "heading", "Reports");
    await click(page, "button", "Sign out");
    if (!noLogout && kind !== "okta") await page.locator("button[name=logout]").click();
    await click(page, "button", "Sign in with your account");
    await reach(page, "link", "bob");
    assert.deepEqual(
      urls.filter((url) => /eyJ[\w-]+\.eyJ/.test(url)),
      [],
    );
  });
}

test("a user who declines the consent to offline access is still logged in", longOnly, async (t) => {
  const { provider, page } = await start(t, "standard");
  provider.consents = false;
  await logIn(page);
  assert.deepEqual([provider.logins.length, (await session(page)).refreshToken], [2, undefined]);
});
