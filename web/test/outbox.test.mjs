// Cancelling and editing messages that have not left.
import assert from "node:assert/strict";
import { begin, bubble, launch, logIn, open, reconnect, texts, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

let browser, server;
before(async () => {
  browser = await launch();
  server = await startServer();
});
after(async () => {
  await browser?.close();
  await server?.stop();
});

test("a text that waits offline can be cancelled or edited, and the others keep their order", async () => {
  const [{ page }, bob] = await Promise.all([logIn(browser, server, "ann"), logIn(browser, server, "bob")]);
  await begin(page, "bob");
  await server.kill();
  await page.locator(".banner").first().waitFor();
  for (const text of ["one", "regret", "tpyo", "two"]) await write(page, text);
  const options = page.getByRole("button", { name: "Unsent message" });
  await options.nth(3).waitFor();

  await options.nth(1).press("Enter");
  await page.getByRole("menuitem", { name: "Don’t send" }).waitFor();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await bubble(page, "regret").waitFor({ state: "detached" });

  await page.locator(".bubble", { hasText: "tpyo" }).click({ button: "right" });
  await page.getByRole("menuitem", { name: "Edit" }).click();
  await page.waitForFunction(() => document.activeElement.value === "tpyo");
  await write(page, "three");

  await server.start();
  await Promise.all([reconnect(page), reconnect(bob.page)]);
  await open(bob.page, "ann");
  await bubble(bob.page, "three").waitFor();
  assert.deepEqual(await texts(bob.page), ["one", "two", "three"]);
});
