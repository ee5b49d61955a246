// Three people use pins, polls, link previews and threads, in a plain and in an encrypted group. Then one restores a backup.
// The tests build on each other, and are all in the long form. SCREENSHOTS names a directory for pictures.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { bubble, encrypt, launch, logIn, long, longOnly, makeGroup, menu, message, online, open, photo, row, write } from "./browser.mjs";
import { accessible, choose, details, dialog, enter, onDisk, setUp } from "./keys.mjs";
import { pageTitle, startLinkedSite } from "./linked-site.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

const phone = { viewport: { width: 390, height: 844 } };
const groups = [
  { name: "Lake trip", encrypted: false, question: "Which day suits you?" },
  { name: "Surprise party", encrypted: true, question: "When do we surprise Dora?" },
];
const root = "Who brings what?";
const devices = [];
const requests = [];
const sentBytes = [];
let site, server, browser, ann, bob, cem;

/** Logs in, and records all that the page sends. */
async function pageOf(user, options) {
  const device = await logIn(browser, server, user, { serviceWorkers: "block", ...options });
  devices.push(device);
  device.context.on("request", (request) => {
    requests.push(request.url());
    sentBytes.push(request.url(), request.postDataBuffer() ?? "");
  });
  device.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => sentBytes.push(payload)));
  await device.page.reload(); // for a new socket
  await device.page.getByRole("heading", { name: "Chats" }).waitFor();
  await online(device.page);
  return device.page;
}

before(async () => {
  if (!long) return;
  browser = await launch();
  site = await startLinkedSite((await photo(await browser.newPage(), 600, 400)).buffer);
  server = await startServer(["serve", "--dev", ...site.flags]);
  [ann, bob, cem] = [await pageOf("ann"), await pageOf("bob"), await pageOf("cem", phone)];
});

after(async () => {
  await browser?.close();
  await server?.stop();
  site?.stop();
});

const button = (within, name) => within.getByRole("button", { name, exact: true });
const input = (page) => page.getByLabel("Message", { exact: true });
const panel = (page) => page.getByRole("region", { name: "Thread", exact: true });
const timeline = (page) => page.getByRole("region", { name: "Messages", exact: true });
const option = (page, name) => page.getByRole("checkbox", { name });
const summary = (page, text) => page.locator(".thread-summary", { hasText: text });
const pinBar = (page, text) => page.locator(".pin-current", { hasText: text });
const gone = (locator) => locator.waitFor({ state: "detached" });
const focused = (locator) => locator.and(locator.page().locator(":focus")).waitFor();
const wasSent = (text) => sentBytes.some((bytes) => bytes.includes(text));

async function picture(page, name) {
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-${page.viewportSize().width}.png` });
}

async function reply(page, text) {
  await panel(page).getByRole("textbox", { name: "Reply in thread" }).fill(text);
  await page.keyboard.press("Enter");
  await panel(page).locator("li[data-seq]", { hasText: text }).waitFor();
}

const openPollMenu = (page) => page.getByText("people voted").click({ button: "right" });

async function pollMenuOf(page) {
  await openPollMenu(page);
  await page.getByRole("menu").waitFor();
  const items = await page.getByRole("menuitem").allTextContents();
  await page.keyboard.press("Escape");
  return items;
}

async function showsTotals(page) {
  for (const name of ["Friday, 0 votes", "Saturday, 2 votes", "Sunday, 1 vote"]) await option(page, name).waitFor();
  await page.getByText("3 people voted").waitFor();
}

for (const { name, encrypted, question } of groups) {
  const kind = encrypted ? "encrypted" : "plain";
  const review = async (page, screen) => {
    await picture(page, `${kind}-${screen}`);
    if (!encrypted) assert.deepEqual(await violations(page), [], screen);
  };

  test(`${kind}: the sender attaches a link's preview, and can leave it out`, longOnly, async () => {
    await makeGroup(ann, name, "bob", "cem");
    if (encrypted) {
      await details(ann);
      await encrypt(ann);
      await ann.locator(".system", { hasText: "You turned on end-to-end encryption" }).waitFor();
      await button(ann, "Close details").click();
    }
    for (const page of [bob, cem]) await open(page, name);

    await input(bob).fill(`http://trails.example/${kind}-hut`);
    await button(bob, "Remove link preview").waitFor();
    await bob.evaluate(() => new Promise((resolve) => setTimeout(resolve, 1_000))); // fires after the input's own, shorter timer
    await input(cem).fill(`Our route: http://trails.example/${kind}`);
    if (encrypted) {
      await button(cem, "Add preview").waitFor();
      await review(cem, "link-offer");
      await button(cem, "Add preview").click();
    }
    await cem.getByRole("group", { name: "Link preview" }).getByText(pageTitle).waitFor();
    await review(cem, "link-input");
    const fetches = site.requests.length;
    await cem.keyboard.press("Enter");
    for (const page of [ann, bob, cem]) {
      await bubble(page, pageTitle).getByText("trails.example", { exact: true }).waitFor();
      await page.waitForFunction(() => document.querySelector(".bubble .link-card img")?.naturalWidth > 0);
    }
    if (!encrypted) await button(bob, "Remove link preview").click();
    await bob.keyboard.press("Enter");
    await bubble(ann, "-hut").waitFor();
    assert.equal(await ann.locator(".link-card").count(), 1);
    assert.equal(site.requests.length, fetches);
    assert.equal(wasSent(`${kind}-hut`), !encrypted);
    assert.equal(onDisk(server, `trails.example/${kind}`), !encrypted);
  });

  test(`${kind}: everyone sees the same totals of a poll, until its author closes it`, longOnly, async () => {
    await button(cem, "Insert").click();
    await cem.getByRole("menuitem", { name: "Create a poll" }).click();
    await focused(cem.getByLabel("Question"));
    for (const text of [question, "Friday", "Saturday", "Saturday"]) {
      await cem.keyboard.insertText(text);
      await cem.keyboard.press("Enter");
    }
    await choose(cem, "Create a poll", "Send");
    await cem.getByText("Each option must be different.").waitFor();
    await cem.getByLabel("Option 3").fill("Sunday");
    assert.equal(await cem.getByRole("switch", { name: "Hide voters’ names" }).count(), encrypted ? 0 : 1);
    await review(cem, "new-poll");
    await choose(cem, "Create a poll", "Send");

    await option(bob, "Friday").click();
    await option(ann, "Friday, 1 vote").waitFor();
    await option(bob, "Saturday").press("Space");
    await option(ann, "Sunday").click();
    await option(cem, "Saturday").click();
    for (const page of [ann, bob, cem]) await showsTotals(page);
    await review(cem, "poll");
    await button(ann, "View votes").click();
    await dialog(ann, "Votes").locator("section", { hasText: "Saturday" }).getByText("bob").waitFor();
    await review(ann, "votes");
    await choose(ann, "Votes", "Close");

    assert.ok(!(await pollMenuOf(bob)).includes("Close poll"));
    assert.equal((await pollMenuOf(ann)).includes("Close poll"), !encrypted);
    assert.ok(!(await pollMenuOf(cem)).includes("Edit"));
    await openPollMenu(cem);
    await cem.getByRole("menuitem", { name: "Close poll" }).click();
    await choose(cem, "Close this poll?", "Close poll");
    await bob.getByText("Final results").waitFor();
    assert.ok(await option(bob, "Friday").isDisabled());
    assert.equal(onDisk(server, question), !encrypted);
  });

  test(`${kind}: the bar and the list show what an admin has pinned`, longOnly, async () => {
    for (const text of ["-hut", "Our route", question]) {
      await message(ann, text, "Pin");
      await pinBar(cem, text).waitFor();
    }
    assert.ok(!(await pollMenuOf(bob)).includes("Unpin"));
    await button(ann, "Pinned messages").click();
    await button(dialog(ann, "Pinned messages").locator("li", { hasText: "-hut" }), "Unpin").click();
    await pinBar(cem, "1 of 2").click();
    await pinBar(cem, "Our route").waitFor();
    await review(ann, "pins");
    await choose(ann, "Pinned messages", "Close");
  });

  test(`${kind}: a reply is unread only in its thread, for those who follow it`, longOnly, async () => {
    await write(cem, root);
    await button(cem, "Back to chats").click();
    await input(ann).fill("not for the thread");
    await message(ann, root, "Reply in thread");
    await focused(panel(ann).getByRole("textbox"));
    await reply(ann, "I have a tent for three");
    assert.equal(await input(ann).inputValue(), "not for the thread");
    await input(ann).fill("");
    await summary(bob, "1 reply").press("Enter");
    await button(bob, "Unfollow").waitFor(); // in a small group, everyone follows
    await reply(bob, "Stove and coffee from me");
    await button(bob, "Unfollow").click();
    await button(bob, "Follow").waitFor();
    await bob.keyboard.press("Escape");
    await focused(summary(bob, "2 replies"));
    assert.equal(await timeline(bob).getByText("tent").count(), 0);

    await row(cem, name).getByText("unread replies").waitFor();
    await row(cem, name).locator(".badge", { hasText: "2 unread" }).waitFor();
    await review(cem, "list");
    await button(cem, /^Unread threads/).click();
    await button(cem, /Who brings what.*2 unread/).waitFor();
    await review(cem, "unread-threads");
    await choose(cem, "Unread threads", /Who brings what/);
    await panel(cem).getByText("Stove and coffee").waitFor();
    await gone(cem.locator(".thread-mark"));
    await review(cem, "thread");
    await cem.goBack();
    await gone(panel(cem));

    await reply(ann, "Then we only need a lamp");
    await summary(cem, "1 unread").waitFor();
    await review(cem, "timeline");
    await button(cem, "1 unread thread").click();
    await option(cem, "Also send to the chat").check();
    await reply(cem, "Got one. We are all set");
    await timeline(bob).getByText("We are all set").waitFor();
    for (const page of [ann, bob]) await summary(page, "4 replies").waitFor();
    await review(ann, "thread");
    if (encrypted) await accessible(ann);
    await button(cem, "Close thread").click();
    await cem.waitForFunction(() => !history.state.thread);
    await button(cem, "Back to chats").click();
    for (const page of [ann, bob, cem]) await gone(page.locator(".list :is(.badge, .thread-mark)").first());
  });
}

test("a search result and a notification's address open the thread", longOnly, async () => {
  await cem.getByLabel("Search conversations").fill("stove");
  await cem.locator(".hit", { hasText: "Lake trip" }).click();
  await panel(cem).locator("mark", { hasText: "Stove" }).waitFor();
  const seq = await panel(cem).locator("li[data-seq]", { hasText: root }).getAttribute("data-seq");
  await bob.goto(`${cem.url()}/${seq}`);
  await panel(bob).getByText("Lake trip").waitFor();
  await panel(bob).getByText("a lamp").waitFor();
  await button(bob, "Close thread").click();
});

test("a device that restores a backup shows the same threads, pins and totals", longOnly, async () => {
  await menu(bob, "Encrypted backup");
  await choose(bob, "Encrypted backup", /^Turn on backup/);
  const code = await dialog(bob, "Save your recovery code").locator("code").textContent();
  await choose(bob, "Save your recovery code", "I have saved it");
  await enter(bob, "Confirm your recovery code", code);
  await gone(dialog(bob, "Confirm your recovery code"));
  for (const device of devices) await device.close(); // so that nobody can resend anything

  const page = await pageOf("bob", { colorScheme: "dark" });
  await setUp(page, "Restore your backup");
  await enter(page, "Restore your backup", code);
  await choose(page, "Backup restored", "Close");
  for (const { name, question } of groups) {
    await open(page, name);
    await showsTotals(page);
    await page.getByText("Final results").waitFor();
    assert.ok(await option(page, "Saturday").isChecked());
    await bubble(page, pageTitle).waitFor();
    await summary(page, "4 replies").click();
    for (const text of [root, "a tent", "Stove", "a lamp", "all set"]) await panel(page).getByText(text).waitFor();
    assert.equal(
      await timeline(page)
        .getByText(/a tent|Some votes/)
        .count(),
      0,
    );
    await pinBar(page, question).click();
    await pinBar(page, /2 of 2.*Our route/).waitFor();
  }
  await picture(page, "restored");
});

test("no browser has contacted another origin, sent the encrypted link or reported an error", longOnly, () => {
  assert.deepEqual(
    requests.filter((url) => !url.startsWith("data:") && new URL(url).origin !== server.url),
    [],
  );
  assert.ok(!wasSent("encrypted-hut"));
  assert.deepEqual(
    devices.flatMap(({ errors }) => errors),
    [],
  );
});
