// What a user sees when the server's moderation hook rejects a message, or a moderator removes one.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { begin, bubble, expectToast, launch, logIn, mark, message, open, row, write } from "./browser.mjs";
import { backendOf, call, keepResults, openConsole, tokenOf } from "./console.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

const reasons = { casino: "No <b>gambling</b> ads.", unexplained: "" };
let directory, hook, server, browser;

before(async () => {
  hook = createServer(async (request, response) => {
    const reason = reasons[(await json(request)).data.text];
    response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify({ allow: reason === undefined, reason }));
  });
  await new Promise((done) => {
    hook.listen(0, "127.0.0.1", done);
  });
  directory = mkdtempSync(join(tmpdir(), "parley-web-hook-"));
  const secret = join(directory, "secret");
  writeFileSync(secret, `whsec_${randomBytes(32).toString("base64")}`, { mode: 0o600 });
  server = await startServer([
    "serve",
    "--dev",
    "--hook-url",
    `http://127.0.0.1:${hook.address().port}`,
    "--hook-secret-file",
    secret,
    "--hook-timeout",
    "10s",
  ]);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
  hook?.close();
  rmSync(directory, { recursive: true, force: true });
});

test("the reason for a rejected send or edit is shown as text", async () => {
  const { page } = await logIn(browser, server, "ann");
  await begin(page, "bob");
  await write(page, "hello");
  await mark(page, "hello", "sent");
  await write(page, "casino");
  await page.getByText(`Not sent: ${reasons.casino}`, { exact: true }).waitFor();
  await write(page, "unexplained");
  await page.getByText("Not sent: This message isn’t allowed.", { exact: true }).waitFor();
  await message(page, "hello", "Edit");
  await page.getByLabel("Edit message", { exact: true }).fill("casino");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.locator(".composer-error").getByText(reasons.casino, { exact: true }).waitFor();
});

test("an author is told that a moderator removed their message, also after a reload and on a new device", async () => {
  const removed = "Removed by a moderator";
  const admin = await backendOf(server);
  const { page } = await logIn(browser, server, "cem");
  const { id } = await admin("POST /conversations", { as: "cem", kind: "group", title: "Market" });
  await open(page, "Market");
  await write(page, "watches");
  await bubble(page, "watches").locator("[data-mark=sent], [data-mark=delivered], [data-mark=read]").waitFor({ state: "attached" });
  await admin(`DELETE /conversations/${id}/messages/2`);
  await bubble(page, removed).waitFor();
  await page.reload();
  for (const device of [page, (await logIn(browser, server, "cem")).page]) {
    await row(device, "Market").getByText(removed).waitFor();
    await open(device, "Market");
    await bubble(device, removed).waitFor();
  }
});

test("a moderator on a phone sees a reported title and the text before an edit, and suspends their author", async () => {
  const admin = await backendOf(server);
  const { page } = await logIn(browser, server, "dora");
  const eve = await tokenOf(server, "eve");
  const { id } = await call(server, eve, "POST /conversations", { kind: "group", title: "Rude title", members: ["dora"] });
  await open(page, "Rude title");
  await page.getByRole("button", { name: /eve, you/ }).click();
  await page.getByRole("button", { name: "Report", exact: true }).click();
  await expectToast(page, "Report submitted. Thank you.", () =>
    page.getByRole("dialog", { name: "Report" }).getByRole("button", { name: "Report" }).click(),
  );
  await call(server, eve, `POST /conversations/${id}/messages`, { text: "abuse" });
  await call(server, eve, `PATCH /conversations/${id}/messages/2`, { text: "nice" });
  await call(server, await tokenOf(server, "dora"), `POST /conversations/${id}/reports`, { messages: [2] });

  const { page: phone, urls } = await openConsole(browser, server, { viewport: { width: 390, height: 760 } });
  for (const [i, hasText] of [/Title of the conversation.*Rude title/, /nice.*Before an edit.*abuse/].entries()) {
    await phone.goto(`${server.url}/console/#reports?id=${i + 1}`);
    await phone.locator(".copies", { hasText }).waitFor();
  }
  await phone.getByRole("button", { name: "Suspend eve" }).click();
  const widthOf = async (label) => (await phone.getByLabel(label).boundingBox()).width;
  assert.equal(await widthOf("Duration"), await widthOf("Reason"));
  await keepResults(phone);
  await phone.getByRole("dialog").getByRole("button", { name: "Suspend" }).click();
  await phone.getByText("was suspended.").waitFor();
  assert.equal((await admin("GET /users/eve")).suspended, true);
  assert.ok(urls.some((url) => url.endsWith("/users/eve/suspension")));
});
