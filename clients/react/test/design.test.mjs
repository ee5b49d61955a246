// Slots, switches, colours, search and the keyboard, on a server where only the backend creates conversations.
/* global client, peer */
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { violations } from "../../../web/test/axe.mjs";
import { bubble, launch, longOnly, message, open, row, title, write } from "../../../web/test/browser.mjs";
import { backendOf, tokenOf } from "../../../web/test/console.mjs";
import { at, bundle, startSite, visit } from "./site.mjs";
import { fixServerTime } from "./server-time.mjs";

let site, browser, admin, device, page;
let users = 0;

before(async () => {
  [site, browser] = await Promise.all([
    startSite("--create-conversations", "backend", "--edit-window", "1h", "--delete-window", "1h"),
    launch(),
  ]);
  admin = await backendOf(site.parley);
  for (const [path, text] of await bundle(at("design-page.jsx"), "React 19")) site.routes.set(path, text);
  site.routes.set(
    "/",
    `<!doctype html><html lang="en"><title>App</title><link rel="stylesheet" href="/app.css">
    <script type="module" src="/app.js"></script><main id="root"></main>`,
  );
});

afterEach(async () => {
  const errors = device?.errors.splice(0) ?? [];
  await device?.close();
  assert.deepEqual(errors, []);
});

after(async () => {
  await browser?.close();
  await site?.stop();
});

const show = (props) => page.evaluate((props) => globalThis.show(props), props);
const button = (name) => page.getByRole("button", { name });
const input = () => page.getByLabel("Message", { exact: true });
const focused = (locator) => locator.and(page.locator(":focus")).waitFor();
const stored = (text) => page.locator("li[data-seq]", { hasText: text }).last();
const style = (locator, name) => locator.evaluate((e, name) => getComputedStyle(e)[name], name);

/** Shows the list of a new user, who shares the group "Marsh walk" with Ben Marsh. `peer` is Ben's client. */
async function start(props, ...texts) {
  const [user, other] = [`u${++users}`, `v${users}`];
  const members = [
    { user, name: "Ann" },
    { user: other, name: "Ben Marsh" },
  ];
  const { id } = await admin("POST /conversations", { kind: "group", title: "Marsh walk", users: members });
  for (const text of texts) await admin(`POST /conversations/${id}/send`, { from: other, text });
  device = await visit(browser, `${site.url}/`);
  page = device.page;
  await page.evaluate(
    async ([url, ...tokens]) => {
      [globalThis.client, globalThis.peer] = await Promise.all(tokens.map((token) => globalThis.connect(url, token)));
    },
    [site.socket, await tokenOf(site.parley, user), await tokenOf(site.parley, other)],
  );
  await page.waitForFunction(() => client.connection.status === "online" && peer.connection.status === "online");
  await show(props);
  return { id, user, other };
}

async function startInGroup(props, ...texts) {
  const started = await start(props, ...texts);
  await row(page, "Marsh walk").click();
  return started;
}

async function menuOf(text) {
  await stored(text).locator(".bubble").click({ button: "right" });
  await page.getByRole("menu").waitFor();
  return page.getByRole("menuitem").allTextContents();
}

test("the content slot keeps the sender, one time and the menu, and shows pending messages too", async () => {
  const { id } = await startInGroup({ design: "shop" }, "parcel 1", "plain");
  await bubble(page, "Shipment").getByText("Ben Marsh").waitFor();
  for (const text of ["Shipment", "plain"]) assert.equal(await bubble(page, text).locator("time:visible").count(), 1);
  await message(page, "Shipment", "Reply");
  await admin(`PATCH /conversations/${id}/controls`, { frozen: true });
  await page.evaluate(async (id) => void (await client.send(id, "parcel 2")), id);
  await bubble(page, "Shipment failed").waitFor();
});

test("a custom header gets a way back while the list is hidden", longOnly, async () => {
  await startInGroup({ design: "shop" });
  await page.setViewportSize({ width: 390, height: 800 });
  await button("Leave").click();
  await row(page, "Marsh walk").click();
  await page.setViewportSize({ width: 1280, height: 800 });
  await button("Leave").waitFor({ state: "detached" });
});

test("a slot that throws falls back to the built-in row, and the other rows keep it", async () => {
  await startInGroup({ design: "throwing" }, "good", "bad", "fine");
  await bubble(page, "bad").waitFor();
  assert.equal(await page.locator("[data-custom]").count(), 2);
  assert.match(device.errors.splice(0).join(), /broken slot/);
});

test("nested slots get their actions, and the styles apply only to the built-in parts", longOnly, async () => {
  const { id } = await startInGroup({ design: "nested" });
  await button("Thank").click();
  await focused(input());
  assert.equal(await input().inputValue(), "Thanks!");
  await button("Add log").click();
  await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
  await button("Read log.txt").click();
  await page.waitForFunction(() => document.title === "line 1");
  assert.equal(await style(button("Read log.txt"), "borderRadius"), "0px");
  assert.equal(await style(button("Read log.txt").locator(".avatar"), "width"), "32px");
  await admin(`PATCH /conversations/${id}/controls`, { frozen: true });
  await page.evaluate(async (id) => void (await client.send(id, "late")), id);
  await page.waitForFunction((id) => client.drafts(id)[0].error, id);
  await button("Drop").click();
  await button("Drop").waitFor({ state: "detached" });
});

test("one colour sets the bubbles and the selected row, and any colour stays readable", longOnly, async () => {
  await startInGroup({}, "see https://example.com");
  await write(page, "mine");
  await stored("mine").waitFor();
  for (const variable of ["--parley-accent", "--parley-brand"]) {
    await show({ style: { [variable]: "#5b3fd6" } });
    await page.locator(`[style*="${variable}"]`).waitFor();
    for (const part of [bubble(page, "mine"), row(page, "Marsh walk")])
      assert.match(await style(part, "backgroundColor"), /^oklch\(.* 28\d\./);
  }
  for (const theme of ["light", "dark"]) {
    for (const colour of ["yellow", "lime", "red", "blue", "black", "white"]) {
      await show({ theme, style: { "--parley-brand": colour } });
      await page.locator(`[style*="${colour}"]`).waitFor();
      assert.deepEqual(await violations(page), [], `${colour}, ${theme}`);
    }
  }
});

test("nothing offers to start a conversation that the server would refuse", longOnly, async () => {
  await startInGroup({});
  await page.locator(".who").click();
  await page.getByText("2 members").waitFor();
  assert.equal(await button(/New conversation|Options for/).count(), 0);
  await button(/^Menu$/).click();
  assert.deepEqual(await page.getByRole("menuitem").allTextContents(), ["Select chats", "Your profile"]);
});

test("a message is no longer offered for editing or deleting after the server's windows", longOnly, async () => {
  await startInGroup({});
  await write(page, "mine");
  assert.ok((await menuOf("mine")).includes("Edit"));
  await page.keyboard.press("Escape");
  await fixServerTime(page, Date.now() + 2 * 3_600_000);
  assert.ok(!(await menuOf("mine")).includes("Edit"));
  await page.getByRole("menuitem", { name: "Delete" }).click();
  await button("Delete for me").waitFor();
  assert.equal(await button("Delete for everyone").count(), 0);
});

test("switches hide their controls, and a misspelt one is reported", longOnly, async () => {
  const names =
    "attachments deleting details editing emojiPicker forwarding profile reactions replies reporting search voiceMessages voice " +
    "linkPreviews pins polls threads listFilters";
  await startInGroup({ features: Object.fromEntries(names.split(" ").map((name) => [name, false])) }, "theirs");
  await write(page, "mine");
  for (const text of ["theirs", "mine"]) {
    assert.deepEqual(await menuOf(text), ["Copy text", "Select"]);
    await page.keyboard.press("Escape");
  }
  assert.equal(
    await button(/Attach|Record|poll|emoji|Search|profile|^Menu/)
      .or(page.locator("button.who, [type=search]"))
      .count(),
    0,
  );
  assert.match(device.errors.splice(0).join(), /unknown name "voice" in features/);
});

test("one search lists chats, people and messages, within the list's filter", async () => {
  await start({}, "The marsh is flooded");
  await page.getByLabel("Search conversations").fill("marsh");
  const results = [row(page, "Marsh walk"), button(/^Ben Marsh In/), page.locator(".hit", { hasText: "flooded" })];
  for (const result of results) {
    await result.waitFor();
    await page.keyboard.press("ArrowDown");
    await focused(result);
  }
  await results[1].click();
  await title(page, "Marsh walk");
  await show({ kind: "direct" });
  await page.getByText("No results").waitFor();
  await button("Clear search").click();
  await page.getByText("No conversations yet").waitFor();
});

test("the messages are one tab stop, with arrow keys between them", async () => {
  await startInGroup({ style: { height: 780 } }, ...Array.from({ length: 12 }, (_, i) => `https://example.com/${i + 1}`));
  await stored("/12").waitFor();
  await input().focus();
  const messages = page.getByRole("region", { name: "Messages" });
  const steps = [
    ["Shift+Tab", messages],
    ["Tab", input()],
    ["Shift+Tab", messages],
    ["ArrowUp", stored("/12")],
    ["ArrowUp", stored("/11")],
    ["Tab", stored("/11").getByRole("link")],
    ["Shift+Tab", stored("/11")],
    ["Tab", stored("/11").getByRole("link")],
    ["Tab", input()],
    ["Shift+Tab", messages],
    ["ArrowUp", stored("/12")],
    ["Shift+Tab", button("Conversation menu")],
    ["Enter", page.getByRole("menuitem").first()],
    ["Enter", button("Close details")],
    ["Escape", button("Conversation menu")],
  ];
  for (const [key, target] of steps) {
    await page.keyboard.press(key);
    await focused(target);
  }
});

test("Esc asks before it discards a recording, however often it is pressed", longOnly, async () => {
  await startInGroup({});
  await button("Record a voice message").click();
  await page
    .getByRole("timer")
    .filter({ hasNotText: /0:0[01]/ })
    .waitFor();
  const question = page.getByRole("dialog", { name: "Discard the recording?" });
  for (const state of ["visible", "hidden", "visible", "hidden", "visible"]) {
    await page.keyboard.press("Escape");
    await question.waitFor({ state });
  }
  await question.getByRole("button", { name: "Discard" }).click();
  await focused(button("Record a voice message"));
});

test("an Arabic time runs from right to left, as in the list", longOnly, async () => {
  await startInGroup({ locale: "ar-EG" }, "hello");
  assert.equal(await style(bubble(page, "hello").locator("time", { hasText: /[صم]/ }), "direction"), "rtl");
});

test("a failed reply keeps its Markdown, says that it failed, and can be retried once", longOnly, async () => {
  const { id } = await start({});
  await open(page, "Marsh walk");
  await write(page, "How far?");
  await stored("How far?").waitFor();
  await page.evaluate((id) => {
    globalThis.reply = peer.streamReply(id, { markdown: true });
    globalThis.reply.append("About **ten** miles");
  }, id);
  await stored("About").locator("strong").waitFor();
  await page.evaluate(async () => void (await globalThis.reply.fail()));
  await stored("About ten miles").getByText("The reply failed").waitFor();
  assert.deepEqual(await violations(page), []);
  await button("Try again").click();
  await page.locator("li[data-seq]", { hasText: "How far?" }).nth(1).waitFor();
  assert.equal(await button("Try again").count(), 0);
});

test("the widget creates its ticket with the first message, and keeps the text if that fails", longOnly, async () => {
  const { user } = await start({ ticket: "external:ticket" });
  let calls = 0;
  await page.exposeFunction("create", () => {
    if (++calls === 1) throw new Error("backend down");
    return admin("POST /conversations", { kind: "group", title: "Help", external_id: "ticket", members: [user] });
  });
  await button("Support").click();
  await focused(input());
  assert.equal(calls, 0);
  await write(page, "Help me");
  await page.getByRole("alert").getByText("backend down").waitFor();
  await input().press("Enter");
  await stored("Help me").waitFor();
  assert.equal(await page.locator(".bubble").count(), 1);
  assert.equal(await input().inputValue(), "");
});

/** Sends as `client` or `peer`, and returns the sequence. */
async function sendAs(who, id, text, options = {}) {
  await page.evaluate(async ([who, ...args]) => void (await globalThis[who].send(...args)), [who, id, text, options]);
  await page.waitForFunction(([id, text]) => [client, peer].every((c) => c.conversation(id)?.preview?.text === text), [id, text]);
  return page.evaluate((id) => client.conversation(id).last, id);
}

test("a message that is shown just before the user leaves is read", longOnly, async () => {
  const { id } = await start({}, "Boots?");
  await page.evaluate(() => {
    const real = setTimeout; // the list reports what is in view at most every 150 ms
    globalThis.setTimeout = (run, delay, ...rest) => real(run, delay === 150 ? 3_600_000 : delay, ...rest);
  });
  await row(page, "Marsh walk").click();
  await page.waitForFunction((id) => client.conversation(id).unread === 0, id);
  await sendAs("peer", id, "Wellies");
  await bubble(page, "Wellies").waitFor();
  await page.waitForFunction((id) => client.conversation(id).unread === 1, id);
  await button("Conversation menu").press("Escape");
  await page.waitForFunction((id) => client.conversation(id).unread === 0, id);
});

test("with threads off, their replies are in the timeline, and reading it clears them", longOnly, async () => {
  const { id } = await startInGroup({});
  const thread = await sendAs("client", id, "Boots?");
  await sendAs("peer", id, "Wellies", { thread, threadOnly: true });
  await button("1 unread thread").waitFor();
  await page.waitForFunction((id) => client.conversation(id).read === client.conversation(id).last, id);
  await show({ features: { threads: false } });
  await bubble(page, "Wellies").getByText("Boots?").waitFor();
  await page.waitForFunction((id) => !client.conversation(id).unreadThreads, id);
  assert.equal(await button(/thread|1 reply/).count(), 0);
});

test("slots replace the pin bar and a thread's parts, and the app's own input writes to the thread", longOnly, async () => {
  const { id } = await startInGroup({ design: "forum" });
  const thread = await sendAs("peer", id, "Boots?");
  const reply = await sendAs("peer", id, "Wellies", { thread, threadOnly: true });
  await bubble(page, "Wellies").waitFor(); // an app with its own input must ask for threads
  await show({ features: { threads: true } });
  await button("Comments: 1").click();
  await button("Agree in thread").click();
  await button("Comments: 2").waitFor();
  await button("Leave Boots?").click();
  await bubble(page, "Agreed").waitFor({ state: "detached" });
  await admin(`PUT /conversations/${id}/messages/${reply}/pin`);
  await button("Notice: Wellies").click();
  await bubble(page, "Wellies").waitFor();
});

test("a long thread opens at its first unread reply, and stays within reach of a deleted root", longOnly, async () => {
  const { id, other } = await start({});
  const thread = await sendAs("client", id, "Boots?");
  for (let n = 1; n <= 80; n++)
    await admin(`POST /conversations/${id}/send`, { from: other, text: `Pair ${n}.`, thread, thread_only: true });
  await page.evaluate(([id, thread]) => client.deleteForEveryone(id, [thread]), [id, thread]);
  await show({ features: { threads: false } });
  await row(page, "Marsh walk").click();
  await bubble(page, "Pair 1.").waitFor();
  await button(/Jump to latest message, 7\d unread/).waitFor(); // only the replies in view are read
  await button("Conversation menu").press("Escape");
  await show({ features: {} });
  await row(page, "Marsh walk").click();
  await button(/80 replies/).waitFor({ state: "attached" });
  await bubble(page, "Pair 1.").waitFor();
  await button(/Jump to latest message, [1-7]\d unread/).click();
  await bubble(page, "Pair 80.").waitFor();
  await page.waitForFunction((id) => !client.conversation(id).unreadThreads, id);
});

test("a poll takes no more choices than it allows, and a frozen conversation offers no vote, pin or thread", longOnly, async () => {
  const { id } = await startInGroup({});
  const option = (name, disabled) => page.getByRole("checkbox", { name, disabled });
  await admin(`PATCH /conversations/${id}/controls`, { permissions: { pin: "member" } });
  await page.evaluate(
    async (id) => void (await client.sendPoll(id, "Lunch?", ["Soup", "Pie", "Tea"], { maxChoices: 2, anonymous: true })),
    id,
  );
  for (const name of ["Soup", "Pie"]) await option(name, false).click();
  await option("Pie, 1 vote").waitFor();
  await option("Tea", true).waitFor();
  assert.equal(await button("View votes").count(), 0);
  const offered = async () => (await menuOf("Lunch?")).filter((item) => /Pin|thread|poll/.test(item));
  assert.deepEqual(await offered(), ["Reply in thread", "Pin", "Close poll"]);
  await page.keyboard.press("Escape");
  await admin(`PATCH /conversations/${id}/controls`, { frozen: true });
  await option("Soup, 1 vote", true).waitFor();
  assert.deepEqual(await offered(), []);
});

test("slots replace the hover bar, dates, search results and details", longOnly, async () => {
  await startInGroup({ design: "desk" }, "Boots?");
  await page.getByText("Day: Today").first().waitFor();
  await bubble(page, "Boots?").hover();
  await button("Own tools").waitFor();
  assert.equal(await page.locator(".tools").count(), 0);
  await button("Own tools").click();
  await page.getByRole("menu").press("Escape");
  await page.locator(".chat-bar .who").click();
  await button("Hide Marsh walk").click();
  await page.getByLabel("Search conversations").fill("boots");
  await button("Boots? in Marsh walk").waitFor();
});

test("no user ID is shown unless the app asks", async () => {
  const { other } = await startInGroup({});
  await page.locator(".chat-bar .who").click();
  await page.locator(".person", { hasText: "Ben Marsh" }).waitFor();
  await write(page, `Hello @${other} there`);
  await stored("Hello @Ben Marsh there").waitFor();
  await write(page, "Bye");
  await row(page, "Marsh walk").filter({ hasText: "Bye" }).waitFor();
  await input().fill("@B");
  await page.getByRole("option").waitFor();
  assert.equal(await page.getByText(other).count(), 0);
  await show({ features: { userIds: true } });
  for (const place of [".person", ".mention-list", ".mention"]) await page.locator(place, { hasText: other }).waitFor();
});

test("text is readable on any background", longOnly, async () => {
  await startInGroup({}, "Marsh boots? example.com");
  await write(page, "Marsh map");
  await stored("Marsh map").waitFor();
  await page.getByLabel("Search conversations").fill("marsh");
  await page.locator(".hit mark").first().hover();
  for (const [theme, colour, names] of [
    ["light", "#3f0e40", "bg-list own"],
    ["light", "#3f0e40", "bg bg-sunken active hover other"],
    ["light", "#4aa3df", "bg-list bg-chat own"],
    ["dark", "#fff4d6", "bg-list other"],
    ["dark", "#1164a3", "bg own active"],
  ]) {
    await show({ theme, style: Object.fromEntries(names.split(" ").map((name) => [`--parley-${name}`, colour])) });
    await page.locator(`[style*="--parley-${names.split(" ")[0]}: ${colour}"]`).waitFor();
    if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${theme}-${names.replaceAll(" ", "+")}.png` });
    assert.deepEqual(await violations(page, ({ id }) => id === "color-contrast"), [], `${theme}: ${names}`);
  }
  await show({ theme: "light", style: { "--parley-ink": "#f00", "--parley-bg": "#000" } });
  await page.locator('[style*="#f00"]').waitFor();
  assert.equal(await style(page.getByRole("heading", { name: "Chats" }), "color"), "color(srgb 1 0 0)", "the app's own colour stays");
});
