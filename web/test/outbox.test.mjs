// Cancelling and editing messages that have not left.
import assert from "node:assert/strict";
import { begin, bubble, expectToast, launch, logIn, longOnly, open, photo, reconnect, texts, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { strictTest } from "./strict.mjs";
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
  strictTest();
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

  async function editBeside(typed) {
    await page.getByLabel("Message", { exact: true }).fill(typed);
    await bubble(page, "tpyo").click({ button: "right" });
    await page.getByRole("menuitem", { name: "Edit" }).click();
  }
  await expectToast(page, "First send or clear the text that you are writing.", () => editBeside("begun"));
  await expectToast(page, "This message won’t be sent until you send it again.", () => editBeside(""));
  await page.waitForFunction(() => document.activeElement.value === "tpyo");
  await write(page, "three");

  await server.start();
  await Promise.all([reconnect(page), reconnect(bob.page)]);
  await open(bob.page, "ann");
  await bubble(bob.page, "three").waitFor();
  assert.deepEqual(await texts(bob.page), ["one", "two", "three"]);
});

test("on a stalled connection, the user learns that a text will be sent, and a photo shows its caption", longOnly, async () => {
  const { page } = await logIn(browser, server, "cem");
  await begin(page, "bob");
  await write(page, "hello");
  await page.locator("li[data-seq]", { hasText: "hello" }).waitFor();
  await page.locator("input[type=file]").setInputFiles(await photo(page, 60, 40));
  await page.getByLabel("Caption").fill("The pier");
  await page.getByRole("dialog").getByRole("button", { name: "Send" }).click({ trial: true });
  server.process.kill("SIGSTOP");
  await page.getByLabel("Caption").press("Enter");
  await page.locator(".upload").getByText("The pier").waitFor();
  await page.getByRole("button", { name: "Cancel upload" }).click();
  await page.locator(".upload").waitFor({ state: "detached" });
  await write(page, "stalled");
  await page.getByRole("button", { name: "Unsent message" }).press("Enter");
  await expectToast(page, "It’s too late to stop this message. It will be sent, and you can delete it then.", () =>
    page.getByRole("menuitem", { name: "Don’t send" }).click(),
  );
  server.process.kill("SIGCONT");
  await page.locator("li[data-seq]", { hasText: "stalled" }).waitFor();
});
