// A user loses the only phone, with a message that no backup has. Each test has its own two users. All are in the long form.
import assert from "node:assert/strict";
import { begin, bubble, encrypt, launch, logIn, long, longOnly, mark, menu, open, row, write } from "./browser.mjs";
import { accessible, choose, details, dialog, enter, safety, setUp } from "./keys.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser;

before(async () => {
  if (!long) return;
  server = await startServer();
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** Logs in on a phone, which must report no error until the test ends. */
async function phoneOf(t, user) {
  const d = await logIn(browser, server, user, { viewport: { width: 390, height: 844 }, serviceWorkers: "block" });
  t.after(async () => {
    await d.close();
    assert.deepEqual(d.errors, []);
  });
  return d;
}

const back = (page) => page.getByRole("button", { name: "Back to chats" }).click();
const badge = (page, name) => row(page, name).locator(".badge");
const tick = (page, text) => bubble(page, text).locator("[data-mark]").getAttribute("data-mark");

/** Confirms the recovery code that is shown, and returns it. */
async function saveCode(page) {
  const code = await dialog(page, "Save your recovery code").locator("code").textContent();
  await choose(page, "Save your recovery code", "I have saved it");
  await enter(page, "Confirm your recovery code", code);
  await dialog(page, "Confirm your recovery code").waitFor({ state: "detached" });
  return code;
}

/** Returns the author's phone, and the recovery code of a reader whose phone was lost right after "last minute" had reached it. */
async function losePhone(t, authorName, readerName) {
  const [author, lost] = [await phoneOf(t, authorName), await phoneOf(t, readerName)];
  await begin(author.page, readerName);
  await details(author.page);
  await encrypt(author.page);
  await author.page.locator(".system", { hasText: "You turned on end-to-end encryption" }).waitFor({ state: "attached" });
  await author.page.keyboard.press("Escape");
  await write(author.page, "in the backup");
  await open(lost.page, authorName);
  await mark(author.page, "in the backup", "read");
  await back(lost.page);
  await menu(lost.page, "Encrypted backup");
  await choose(lost.page, "Encrypted backup", /^Turn on backup/);
  const code = await saveCode(lost.page);

  await write(author.page, "last minute");
  await mark(author.page, "last minute", "delivered");
  await lost.close();
  return { author, code };
}

async function revokeLost(page) {
  await choose(page, "Log out a lost device", /^Log out/);
  await choose(page, "Log out this device?", "Log out");
}

/** Checks that the message arrives without any approval, and counts as read only once it is opened. */
async function readsEverything(page, author) {
  await row(page, author.user).getByText("last minute").waitFor();
  await badge(page, author.user).waitFor();
  assert.notEqual(await tick(author.page, "last minute"), "read");
  await open(page, author.user);
  await bubble(page, "in the backup").waitFor();
  await mark(author.page, "last minute", "read");
  await author.page.getByRole("button", { name: /account key changed/ }).waitFor();
  await author.page.getByText("Not delivered").waitFor({ state: "detached" });
}

test("restoring and then revoking brings the message that arrived just before the loss", longOnly, async (t) => {
  const { author, code } = await losePhone(t, "ann", "bob");
  const { page } = await phoneOf(t, "bob");
  await setUp(page, "Restore your backup");
  const groups = code.split(" ");
  await enter(page, "Restore your backup", groups.with(4, (groups[4][0] === "X" ? "Y" : "X") + groups[4].slice(1)).join(" "));
  await page.getByText("This code has a mistake in group 5.").waitFor();
  await enter(page, "Restore your backup", `\ufeff“${code.replaceAll("-", "–").replaceAll("0", "O")}”.`);
  await choose(page, "Backup restored", "Log out a lost device");
  await revokeLost(page);
  assert.notEqual(await saveCode(page), code);
  await choose(page, "Log out a lost device", "Close");
  await readsEverything(page, author);
});

test("revoking and then restoring brings it too, and a new recovery code", longOnly, async (t) => {
  const { author, code } = await losePhone(t, "cem", "dora");
  const { page } = await phoneOf(t, "dora");
  await setUp(page, "Log out a lost device");
  await revokeLost(page);
  await page.getByText("You are not logged in on any other devices.").waitFor();
  await accessible(page);
  await choose(page, "Log out a lost device", "Close");
  await choose(page, "Set up this browser", /^Restore your backup/);
  await enter(page, "Restore your backup", code);
  assert.notEqual(await saveCode(page), code);
  await dialog(page, "Backup restored").getByText("Your account key was replaced").waitFor();
  await accessible(page);
  await choose(page, "Backup restored", "Done");
  await readsEverything(page, author);
});

test("a device that the backend revokes leads to a new recovery code", longOnly, async (t) => {
  const { code } = await losePhone(t, "ida", "jon");
  const { page } = await phoneOf(t, "jon");
  await setUp(page, "Restore your backup");
  await enter(page, "Restore your backup", code);
  await choose(page, "Backup restored", "Log out a lost device");
  const label = await dialog(page, "Log out a lost device").locator(".device-label bdi").nth(1).textContent();
  await choose(page, "Log out a lost device", "Close");

  const headers = { Authorization: `Bearer ${server.token("jon")}` };
  const { devices } = await (await fetch(`${server.url}/v1/devices`, { headers })).json();
  const lost = devices.find((d) => d.id.startsWith(label));
  assert.ok((await fetch(`${server.url}/v1/devices/${lost.id}`, { method: "DELETE", headers })).ok);
  await page.reload();
  await choose(page, "Make a new recovery code", "Later");
  await page.getByRole("button", { name: "Make a new recovery code" }).click();
  await accessible(page);
  await choose(page, "Make a new recovery code", "Make a new code");

  // The page closes before the code is saved.
  await dialog(page, "Save your recovery code").waitFor();
  await page.reload();
  await page.getByRole("button", { name: "Your recovery code isn’t confirmed" }).click();
  await page.getByText("Make a new one, or you may be unable to open your backup.").waitFor();
  await choose(page, "Encrypted backup", "Make a new recovery code");
  await choose(page, "Make a new recovery code?", "Make a new code");
  assert.notEqual(await saveCode(page), code);
  await page.locator(".set-up-line").waitFor({ state: "detached" });
});

test("an approval reaches one of two new devices, where the message is unread until it is in view", longOnly, async (t) => {
  const { author } = await losePhone(t, "eve", "fay");
  await write(author.page, "missed");
  await mark(author.page, "missed", "sent");
  const [own, stranger] = [await phoneOf(t, "fay"), await phoneOf(t, "fay")];
  await author.page.getByText("several new devices are logged in as fay").waitFor();
  for (let i = 0; i < 50; i++) await write(author.page, `later ${i}.`);
  await open(own.page, "eve");
  await bubble(own.page, "Waiting for this message").waitFor();
  await own.page.getByRole("button", { name: /^Jump to latest message/ }).click();
  await mark(author.page, "later 49.", "read");
  await back(own.page);
  await badge(own.page, "eve").waitFor({ state: "detached" });

  assert.equal(await author.page.getByRole("button", { name: "Verify", exact: true }).count(), 0);
  await accessible(author.page);
  await details(author.page);
  await author.page.getByRole("button", { name: /^End-to-end encrypted/ }).click();
  await safety(author.page).getByText("You can’t verify fay now").waitFor();
  assert.equal(await safety(author.page).getByRole("switch").count(), 0);
  await choose(author.page, "Safety number", "Close");
  await author.page.keyboard.press("Escape");

  await menu(own.page, "Your devices");
  const label = await dialog(own.page, "Your devices").locator(".device-label").first().textContent();
  await choose(own.page, "Your devices", "Close");
  await author.page.getByRole("group", { name: label }).getByRole("button", { name: "Resend" }).click();
  await badge(own.page, "eve").getByText("1").waitFor();
  await author.page.getByText("Not delivered: fay has a new device").waitFor();
  await open(own.page, "eve");
  await until(
    "the chat opens at the resent message",
    () => bubble(own.page, "missed").evaluate((e) => e.getBoundingClientRect().top),
    (top) => top > 0 && top < 844,
  );
  await back(own.page);
  await badge(own.page, "eve").waitFor({ state: "detached" });

  // The other device has the chat open, far below the message. It never got what was approved for the first.
  await open(stranger.page, "eve");
  await bubble(stranger.page, "later 49.").waitFor();
  await stranger.page.locator(".messages").evaluate((e) => e.scrollTo(0, 0));
  await until(
    "the start of the chat is loaded",
    () => stranger.page.locator(".messages").evaluate((e) => (e.scrollTo(0, 0), e.textContent)),
    (text) => text.includes("turned on end-to-end encryption"),
  );
  assert.equal(await bubble(stranger.page, "missed").count(), 0);
});

test("a resent message above the view stays unread while the chat is open, and a button leads to it", longOnly, async (t) => {
  const { author } = await losePhone(t, "gus", "hal");
  await write(author.page, "missed");
  await mark(author.page, "missed", "sent");
  const { page } = await phoneOf(t, "hal");
  await author.page.getByText("Not delivered: hal has a new device").waitFor();
  await open(page, "gus");
  for (let i = 0; i < 30; i++) await write(author.page, `later ${i}.`);
  await mark(author.page, "later 29.", "read");
  await author.page.getByRole("button", { name: "Resend", exact: true }).click();
  const earlier = page.getByRole("button", { name: "Show earlier unread messages" });
  await earlier.waitFor();
  await accessible(page);
  assert.notEqual(await tick(author.page, "missed"), "read");
  await earlier.click();
  await mark(author.page, "missed", "read");
  await earlier.waitFor({ state: "detached" });
});

test("logging out is refused once the backup was turned off on another device", longOnly, async (t) => {
  const { code } = await losePhone(t, "kim", "lea");
  const [first, second] = [await phoneOf(t, "lea"), await phoneOf(t, "lea")];
  for (const { page } of [first, second]) {
    await setUp(page, "Restore your backup");
    await enter(page, "Restore your backup", code);
    await choose(page, "Backup restored", "Done");
  }
  await menu(second.page, "Encrypted backup");
  await choose(second.page, "Encrypted backup", "Turn off backup");
  await choose(second.page, "Turn off backup?", "Turn off");
  await second.page.getByText("Backup is off").waitFor();

  await menu(first.page, "Log out");
  await choose(first.page, "Log out?", "Log out");
  await first.page.getByText("Your backup is missing").waitFor();
  await dialog(first.page, "Log out?").getByRole("button", { name: "Back up first" }).waitFor();
});
