// The list of an account with many chats. SCALE sets the account's size, and SCREENSHOTS a directory for pictures.
import assert from "node:assert/strict";
import { livedIn } from "../../clients/js/test/lived-in.mjs";
import { violations } from "./axe.mjs";
import { bubble, hasFocus, launch, logIn, long, longOnly, online, open } from "./browser.mjs";
import { logInWith } from "./languages.mjs";
import { binary, startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const scale = Number(process.env.SCALE ?? (long ? 10 : 2));
const phone = { viewport: { width: 360, height: 740 }, hasTouch: true, isMobile: true };
let server, browser, account, agent, page, token;

before(async () => {
  [server, browser] = await Promise.all([startServer(), launch()]);
  account = await livedIn({ address: `127.0.0.1:${server.port}`, data: server.data, binary }, scale);
  await account.write(account.tickets.slice(-10 * scale));
  token = server.token(account.user);
  agent = await logIn(browser, server, account.user);
  page = agent.page;
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const button = (name) => page.getByRole("button", { name, exact: true });
const listed = (count) =>
  until(
    "rows",
    () => page.locator(".conversation .name").allTextContents(),
    (names) => names.length === count,
  );
const checked = (p) => p.locator(".conversation[aria-checked=true]").evaluateAll((rows) => rows.map((row) => row.dataset.id));
const get = async (path) => (await fetch(`${server.url}/v1/${path}`, { headers: { Authorization: `Bearer ${token}` } })).json();
const stored = (ids, good) => Promise.all(ids.map((id) => until("the server's state", () => get(`conversations/${id}`), good)));

async function review(name, p = page) {
  if (process.env.SCREENSHOTS) await p.screenshot({ path: `${process.env.SCREENSHOTS}/list-${scale}-${name}.png` });
  if (long || name === "selection") assert.deepEqual(await violations(p), []);
}

test("the customer of the oldest ticket is found, and a stranger is not", async () => {
  await page.getByRole("searchbox").fill("quillfeather");
  await page.locator(".hit", { hasText: account.oldCustomer.name }).waitFor();
  assert.equal(await page.locator(".hit").count(), 1);
  await review("person");
  await button("Clear search").click();
  await button("New conversation").click();
  await page.getByLabel("Recipient").fill("zoe");
  await page.locator(".option", { hasText: account.oldCustomer.name }).waitFor();
  await page.keyboard.press("Escape");
});

test("a search on the device alone says that groups remain, and goes on", async () => {
  const deviceOnly = page.getByLabel("Search only on this device");
  const [hit, more] = [page.locator(".hit", { hasText: account.oldCustomer.name }), button("Search for more people")];
  await page.getByRole("searchbox").fill("quillfeather");
  await deviceOnly.check();
  await more.waitFor();
  assert.equal(await page.getByText("No results").count(), 0);
  await review("more-people");
  while (!(await hit.isVisible())) {
    await more.click();
    await hit.or(more).first().waitFor();
  }
  await deviceOnly.uncheck();
  await button("Clear search").click();
});

test("the query stays on a device that knows the members of all unencrypted groups", longOnly, async () => {
  const d = await logIn(browser, server, account.stranger.user);
  const sent = [];
  d.page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => sent.push(String(payload))));
  await d.page.reload();
  await d.page.getByRole("button", { name: "New conversation" }).first().waitFor();
  await online(d.page);
  await d.page.getByRole("searchbox").fill("confidential");
  await d.page.getByText("No results").waitFor();
  assert.ok(sent.length > 0 && !sent.join().includes("confidential"));
  await d.close();
});

test("the filter lists the chats with mentions, and @ goes to the message", async () => {
  await button("Mentions").click();
  assert.deepEqual(await listed(1), ["Support team"]);
  await button("All").click();
  await page.getByRole("searchbox").fill("Support team");
  await open(page, "Support team");
  await button("Clear search").click();
  await button("Mentions").click();
  await button("Jump to next mention").click();
  await bubble(page, "can you take this one?").waitFor();
  await stored([account.team], (c) => c.read >= account.mention);
  await review("mentions");
  await page.keyboard.press("Escape");
  await page.getByText("No unread mentions").waitFor();
  await button("All").click();
});

test("the mouse selects chats to archive and to bring back", async () => {
  await page.locator(".conversation").first().click({ button: "right" });
  await page.getByRole("menuitem", { name: "Select" }).click();
  await page.locator(".conversation").nth(2).click();
  await page.getByRole("heading", { name: "2 selected" }).waitFor();
  await review("selection");
  const ids = await checked(page);
  await button("Archive").click();
  await stored(ids, (c) => c.archived);
  await page.locator(".archive-line").click();
  await button("Menu").click();
  await page.getByRole("menuitem", { name: "Select chats" }).click();
  await page.getByRole("checkbox", { name: "Select all" }).click();
  await button("Unarchive").click();
  await stored(ids, (c) => !c.archived);
  await page.getByRole("heading", { name: "Chats", exact: true }).waitFor(); // the empty archive closes, and its menu with it
});

test("the keyboard selects chats to mute, and cancels a selection", async () => {
  for (const cancel of [true, false]) {
    await button("Menu").press("Enter");
    await page.getByRole("menuitem", { name: "Select chats" }).press("Enter");
    await hasFocus(page.locator(".conversation[role=checkbox]"));
    for (const key of ["Home", "Space", "ArrowDown", "Space"]) await page.keyboard.press(key);
    const ids = await checked(page);
    assert.equal(ids.length, 2);
    await (cancel ? page.keyboard.press("Escape") : button("Mute").press("Enter"));
    await hasFocus(page.locator(".conversation:not([role])"));
    if (!cancel) await stored(ids, (c) => c.muted_until);
  }
});

for (const locale of ["en", "de", "es", "ar"]) {
  test(`a finger selects chats to read, in ${locale}`, longOnly, async () => {
    const d = await logInWith(browser, server, account.user, { ...phone, locale, colorScheme: locale === "es" ? "dark" : "light" });
    await d.page.locator(".list-filters button").nth(1).tap();
    await d.page.locator(".list .menu-holder > button").first().tap();
    await review(`phone-menu-${locale}`, d.page);
    await d.page.getByRole("menuitem").nth(2).tap();
    for (const n of [0, 1]) await d.page.locator(".conversation[role=checkbox]").nth(n).tap();
    await d.page.locator(".chat-selection").waitFor();
    await review(`phone-selection-${locale}`, d.page);
    const ids = await checked(d.page);
    assert.equal(ids.length, 2);
    await d.page.locator(".chat-selection").getByRole("button").first().tap();
    await stored(ids, (c) => !c.unread);
    await d.page.locator(".list .menu-holder > button").first().tap();
    await d.page.getByRole("menuitem").nth(2).tap();
    await d.page.waitForFunction(() => history.state?.viewer);
    await d.page.goBack();
    await d.page.locator(".conversation:not([role])").first().waitFor();
    await d.close();
  });
}

test("marking all as read leaves a message that arrives meanwhile unread", async () => {
  await account.write([account.tickets[1]], { thread: 2, threadOnly: true });
  await page.locator(".thread-mark").waitFor();
  await button("Unread").click();
  await button("Menu").click();
  await page.getByRole("menuitem", { name: "Mark all as read" }).click();
  await page.getByRole("dialog").waitFor();
  await review("mark-all");
  await account.write([account.team], { text: "Just in" });
  await page.locator(".preview", { hasText: "Just in" }).waitFor();
  await button("Mark as read").click();
  assert.deepEqual(await listed(1), ["Support team"]);
  await until(
    "the badge",
    () => get("badge"),
    (badge) => badge.total === 1,
  );
});

test("a jump that the server does not help with stops early, says so, and goes on", longOnly, async () => {
  const id = account.tickets[2];
  await account.write(Array(5_200).fill(id));
  const [seq] = await account.write([id], { text: "Found at last", mentions: [account.user] });
  const mentionedIn = Buffer.from([0xfa, 0x02, 2, (seq & 0x7f) | 0x80, seq >> 7]); // field 47 of State
  const d = await logIn(browser, server, account.user);
  await d.context.routeWebSocket(/\/ws/, (socket) =>
    socket.connectToServer().onMessage((reply) => {
      const at = reply.indexOf(mentionedIn);
      if (at >= 0) reply[at + 1] = 0x7f; // an unknown field
      socket.send(reply);
    }),
  );
  await d.page.reload();
  await open(d.page, /^Ticket 3$/);
  await d.page.getByRole("button", { name: "Jump to next mention" }).click();
  await d.page.getByText("The mention wasn’t found yet.").waitFor();
  await review("continue", d.page);
  await d.page.getByRole("button", { name: "Continue" }).click();
  await bubble(d.page, "Found at last").waitFor();
  await d.close();
});

test("a long sync shows that the list is being updated", async () => {
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await agent.context.routeWebSocket(/\/ws/, (socket) => {
    const upstream = socket.connectToServer();
    socket.onMessage((request) => released.then(() => upstream.send(request)));
  });
  await page.reload();
  await page.getByText("Updating…").waitFor();
  await review("updating");
  release();
  await page.getByText("Updating…").waitFor({ state: "detached" });
  assert.deepEqual(agent.errors, []);
});
