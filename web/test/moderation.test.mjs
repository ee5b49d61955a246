// What a user sees when the server's moderation hook rejects a message, or a moderator removes one.
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { begin, bubble, launch, logIn, mark, message, open, row, write } from "./browser.mjs";
import { backendOf } from "./console.mjs";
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
