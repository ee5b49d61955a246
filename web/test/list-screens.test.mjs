// The list's filters, menu and lines, the chips of a search, and the lines about a room's settings.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { bubble, hasFocus, launch, logIn, menu, open, row } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { createRoom } from "./room.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, admin;

before(async () => {
  [server, browser] = await Promise.all([startServer(), launch()]);
  admin = await backendOf(server);
  await admin("POST /users", { users: [{ user: "tom", name: "Tom Berg" }] });
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const button = (page, name) => page.getByRole("button", { name, exact: true });

/** Creates a group of Tom and a user, and returns a function that sends Tom's messages. Its first one has the sequence 2. */
async function group(title, user) {
  const { id } = await admin("POST /conversations", { as: "tom", kind: "group", title, members: [user] });
  return (text, more) => admin(`POST /conversations/${id}/send`, { from: "tom", text, ...more });
}

/** Runs a test in a new user's browser. */
function asUser(name, user, options, run) {
  test(name, async () => {
    const device = await logIn(browser, server, user, options);
    try {
      await run(device.page, user);
      assert.deepEqual(device.errors, []);
    } finally {
      await device.close();
    }
  });
}

asUser("under Mentions, a row shows the mention and a click lands on it", "ann", {}, async (page, user) => {
  const say = await group("Busy", user);
  const chatter = async () => {
    for (let n = 0; n < 40; n++) await say(`Chatter ${n}`);
  };
  await chatter();
  await say("After all that was said about the release this morning, @ann can you check?", { mentions: [user] });
  await chatter();
  const reply = await group("Threaded", user);
  await reply("The root");
  await reply("@ann in a thread", { mentions: [user], thread: 2, thread_only: true });
  await reply("Later");

  await button(page, "Mentions").click();
  await row(page, "Busy").getByText("…morning, @ann can you check?").waitFor();
  assert.deepEqual(await violations(page), []);
  await open(page, "Busy");
  const inSight = (e) => e.getBoundingClientRect().top > 0 && e.getBoundingClientRect().bottom < innerHeight;
  await until("the mention is in sight", () => bubble(page, "can you check?").evaluate(inSight), Boolean);
  await row(page, "Busy").locator(".mentioned").waitFor({ state: "detached" });

  await row(page, "Threaded").getByText("@ann in a thread").click();
  await page.locator(".thread .bubble", { hasText: "in a thread" }).waitFor();
});

asUser("a row highlights the mention, and wraps in its direction", "ida", { viewport: { width: 375, height: 640 } }, async (page, user) => {
  const say = await group("Arabic", user);
  await say("@idan @ida هل راجعت الملف الذي أرسلته أمس؟", { mentions: [user] });
  await button(page, "Mentions").click();
  const preview = row(page, "Arabic").locator(".preview.long");
  await preview.waitFor();
  const got = await preview.evaluate((e) => {
    const range = document.createRange();
    range.selectNodeContents(e);
    const last = [...range.getClientRects()].at(-1);
    const box = e.getBoundingClientRect();
    const name = e.querySelector(".mention");
    return {
      wraps: last.top > box.top + 9,
      right: Math.abs(last.right - box.right) < 2,
      name: name?.textContent,
      afterOther: name?.previousSibling.textContent.includes("@idan"),
    };
  });
  assert.deepEqual(got, { wraps: true, right: true, name: "@ida", afterOther: true });
});

asUser("the filters of a search are chips in one line", "bea", { viewport: { width: 320, height: 640 } }, async (page, user) => {
  const say = await group("Shop", user);
  await say("The refund is here");
  await page.getByLabel("Search conversations").fill("refund");
  await page.locator(".hit").waitFor();
  const filters = page.getByRole("group", { name: "Filter messages" });
  for (const [chip, choice] of [
    ["Sent by", "Tom Berg"],
    ["Date", "Last 30 days"],
    ["Kind", "Text"],
  ]) {
    await button(page, chip).press("Enter");
    assert.deepEqual(await violations(page), []);
    await button(page.getByRole("dialog", { name: chip }), choice).press("Enter");
    await hasFocus(button(page, `${chip}: ${choice}`));
  }
  await page.locator(".hit").waitFor();
  assert.ok(await filters.evaluate((e) => e.offsetHeight <= 44 && e.scrollWidth <= e.clientWidth), "one line");

  await page.keyboard.press("Enter");
  for (const key of ["ArrowDown", "ArrowDown", "Enter"]) await page.keyboard.press(key);
  await page.getByText("No messages match these filters.").waitFor();
  await button(page, "Kind: Photo").press("Enter");
  await page.keyboard.press("Escape");
  await hasFocus(button(page, "Kind: Photo"));
  assert.equal(await page.getByRole("dialog").count(), 0);
  await button(page, "Remove filters").click();
  await page.locator(".hit").waitFor();
  await hasFocus(button(page, "Sent by"));
});

asUser("the list's menu marks chats as read, and asks with their number", "cem", {}, async (page, user) => {
  for (const title of ["One", "Two"]) await (await group(title, user))("Hello");
  await page.locator(".conversation.unread").nth(1).waitFor();
  assert.equal(await page.locator(".list .bar [aria-haspopup=menu]").count(), 1);
  await menu(page, "Mark all as read");
  await button(page.getByRole("dialog", { name: "Mark 2 chats as read?" }), "Mark as read").click();
  await page.locator(".conversation.unread").first().waitFor({ state: "detached" });
  await button(page, "Menu").click();
  await page.getByRole("menuitem", { name: "Select chats" }).waitFor();
  assert.equal(await page.getByRole("menuitem", { name: "Mark all as read" }).count(), 0);
});

const zoomed = { viewport: { width: 640, height: 330 } };
asUser("Unread threads and Archive scroll with the list, and show where they apply", "dan", zoomed, async (page, user) => {
  let say;
  for (let n = 0; n < 12; n++) say = await group(`Chat ${n}`, user);
  await say("The root");
  await say("@dan a reply", { mentions: [user], thread: 2, thread_only: true });
  await row(page, "Chat 10").click({ button: "right" });
  await page.getByRole("menuitem", { name: "Archive" }).click();
  const lines = page.locator(".archive-line > span:first-of-type");
  const all = ["Unread threads", "Archive"];
  for (const [view, want] of Object.entries({ Unread: ["Unread threads"], Mentions: [], Threads: [], All: all })) {
    await button(page, view).click();
    await until(
      `the lines under ${view}`,
      () => lines.allTextContents(),
      (got) => got.join() === want.join(),
    );
  }
  assert.deepEqual(await violations(page), []);
  await page.locator(".conversation").first().press("End");
  await hasFocus(row(page, "Chat 0"));
  const [list, line, last] = await Promise.all([page.locator(".rows"), lines.last(), row(page, "Chat 0")].map((e) => e.boundingBox()));
  assert.ok(line.y < list.y && list.height > 2 * last.height, "the lines have scrolled away, and two chats fit");
  assert.ok(last.y + last.height <= list.y + list.height + 1, "the last chat is wholly in sight");
});

test("a change of a room's settings is explained to those whom it concerns", async () => {
  const room = await createRoom(server, "final", 1);
  const control = (change) => admin(`PATCH /conversations/${room.id}/controls`, change);
  await room.say(["What a save!"]);
  const [staff, fan] = await Promise.all([logIn(browser, server, "maya"), logIn(browser, server, "fan0")]);
  const joined_before = new Date().toISOString();
  const late = await logIn(browser, server, "late");
  await admin(`POST /conversations/${room.id}/members`, { users: ["late"] });
  const everyone = [staff, fan, late];
  for (const { page } of everyone) await open(page, "Cup final");
  const line = ({ page }, text) => page.locator(".system", { hasText: text });

  await control({ joined_before });
  for (const concerned of [staff, late]) await line(concerned, "Newcomers can’t write for now.").waitFor();
  await row(fan.page, "Cup final").getByText("What a save!").waitFor();
  await control({ slow_mode: 30 });
  for (const writer of [staff, fan]) await line(writer, "Slow mode was set to 30 seconds.").waitFor();
  assert.equal(await line(fan, /Newcomers|settings/).count(), 0);
  assert.equal(await line(late, /Slow mode|settings/).count(), 0);

  await staff.page.getByRole("button", { name: "Newcomers are paused" }).click();
  await staff.page.getByRole("dialog").getByText("Off", { exact: true }).click();
  for (const concerned of [staff, late]) await line(concerned, "Newcomers can write again.").waitFor();
  await Promise.all([fan.page.reload(), staff.page.reload()]);
  await bubble(fan.page, "What a save!").waitFor();
  assert.equal(await line(fan, /Newcomers|settings/).count(), 0);
  await line(staff, "The channel settings were changed").first().waitFor();
  for (const device of everyone) assert.deepEqual(device.errors, []);
});
