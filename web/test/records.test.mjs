// What the messenger offers on a server with --delete-messages backend.
import assert from "node:assert/strict";
import { bubble, launch, logIn, message, open, write } from "./browser.mjs";
import { details } from "./keys.mjs";
import { createRoom } from "./room.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

let server, browser;

before(async () => {
  [server, browser] = await Promise.all([startServer(["serve", "--dev", "--delete-messages", "backend"]), launch()]);
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

test("a room's owner is offered no deletion and no timer, and can still ban", async () => {
  const room = await createRoom(server, "final", 1);
  await room.say(["Cheap bags"]);
  const { page, errors } = await logIn(browser, server, "maya");
  const button = (name) => page.getByRole("dialog").getByRole("button", { name, exact: true });
  await open(page, "Cup final");
  await write(page, "Welcome");
  for (const text of ["Welcome", "Cheap bags"]) {
    await message(page, text, "Delete");
    await button("Delete for me").waitFor();
    assert.equal(await button("Delete for everyone").count(), 0);
    await button("Cancel").click();
  }

  await message(page, "Cheap bags", "Ban");
  await button("Ban").waitFor();
  assert.equal(await page.getByRole("dialog").getByRole("checkbox").count(), 0);
  await button("Ban").click();
  await page.getByText("Daniel was banned").waitFor();
  await bubble(page, "Cheap bags").waitFor();

  await details(page);
  await page.getByRole("button", { name: /Slow mode/ }).waitFor();
  assert.equal(await page.getByRole("button", { name: /Disappearing messages/ }).count(), 0);
  assert.deepEqual(errors, []);
});
