// A group in which messages arrive while the user does something else. SHOTS names a directory for screenshots.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { bubble, launch, logIn, open, row } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, admin, token;
let users = 0;

before(async () => {
  [server, browser] = await Promise.all([startServer(), launch()]);
  token = server.token("u1");
  admin = await backendOf(server);
  await admin("POST /users", { users: [{ user: "u1", name: "José Timón" }] });
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

async function send(id, fields) {
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
  const response = await fetch(`${server.url}/v1/conversations/${id}/messages`, { method: "POST", headers, body: JSON.stringify(fields) });
  assert.ok(response.ok, await response.text());
}

/** Runs a test as a new user, whose only chat is a group with "hello" as message 2. */
function inGroup(name, run) {
  test(name, async () => {
    const user = `reader${++users}`;
    await admin("POST /users", { users: [{ user }] });
    const { id } = await admin("POST /conversations", { as: "u1", kind: "group", title: "Busy team", members: [user] });
    const post = (fields) => send(id, fields);
    await post({ text: "hello" });
    const headers = { Authorization: `Bearer ${server.token(user)}` };
    const state = async () => (await fetch(`${server.url}/v1/conversations/${id}`, { headers })).json();
    const stored = (good) => until("the server's state", state, good);
    const device = await logIn(browser, server, user);
    const { page } = device;
    const button = (name) => page.getByRole("button", { name, exact: true });
    async function flood() {
      for (let i = 0; i < 60; i++) await post({ text: `filler ${i}`, mentions: i === 35 ? [user] : [] });
    }
    try {
      await run({ id, user, page, post, flood, stored, button });
      assert.deepEqual(device.errors, []);
    } finally {
      await device.close();
    }
  });
}

async function openGallery({ page, button, stored }) {
  await open(page, "Busy team");
  await stored((c) => c.read === 2);
  await page.locator(".chat-bar .who").click();
  await button("Media and files").click();
  await button("Documents").click();
  await page.getByText("No files of this kind").waitFor();
}

inGroup("messages that arrive under a dialog stay unread, and those on screen are read when it closes", async (g) => {
  await openGallery(g);
  await g.flood();
  assert.equal((await g.stored((c) => c.delivered === c.last)).read, 2);
  await g.button("Close").click();
  assert.equal((await g.stored((c) => c.read > 2)).mentions, 1);
});

inGroup("an open gallery shows a file that arrives", async (g) => {
  await openGallery(g);
  const [body, file] = ["text", { kind: "document", type: "text/plain", name: "new.txt", size: 4 }];
  const sha256 = createHash("sha256").update(body).digest("hex");
  const { url, media } = await admin(`POST /conversations/${g.id}/media`, { from: "u1", type: file.type, size: file.size, sha256 });
  await fetch(server.url + url, { method: "PUT", body });
  await g.post({ kind: file.kind, media: [media], data: btoa(JSON.stringify({ files: [file] })) });
  await g.page.getByRole("dialog").getByText(file.name).waitFor();
});

for (const way of ["search result", "link"]) {
  inGroup(`a ${way} leaves the messages before it unread`, async ({ id, page, post, flood, stored, button }) => {
    await flood();
    await post({ text: "needle" });
    if (way === "link") {
      await page.goto(`${server.url}/#${id}/m63`);
    } else {
      await page.getByRole("searchbox").fill("needle");
      await page.locator(".hit", { hasText: "needle" }).click();
    }
    await bubble(page, "needle").waitFor();
    await button("Show earlier unread messages").click();
    await button("Show earlier unread messages").waitFor({ state: "detached" });
    assert.equal((await stored((c) => c.read > 2)).mentions, 1);
    await page.locator(".messages").press("End");
    await stored((c) => c.read === c.last);
  });
}

inGroup("marking all as read leaves only the later reply of a thread, with its mention", async ({ user, page, post, stored, button }) => {
  const reply = () => post({ text: "reply", thread: 2, thread_only: true, mentions: [user] });
  const counted = (n) => page.waitForFunction((start) => document.title.startsWith(start), `(${n})`);
  await Promise.all([reply(), reply()]);
  await counted(3);
  await button("Menu").click();
  await page.getByRole("menuitem", { name: "Mark all as read" }).click();
  await page.getByRole("dialog").waitFor();
  await reply();
  await counted(4);
  await button("Mark as read").click();
  await counted(1);
  await stored((c) => c.read === 4 && c.mentions === 1 && c.unread_threads[0].first === 5);
});

inGroup("people and chats are found by words in any order", async ({ page }) => {
  await page.getByRole("searchbox").fill("timon jose");
  await page.locator(".hit", { hasText: "José Timón" }).waitFor();
  await page.getByRole("searchbox").fill("team busy");
  await row(page, "Busy team").waitFor();
});

inGroup("the list says when all chats are archived", async ({ page }) => {
  await row(page, "Busy team").click({ button: "right" });
  await page.getByRole("menuitem", { name: "Archive" }).click();
  await page.getByText("All chats are archived").waitFor();
});

inGroup("a reaction is below the bubble, clear of the avatar", async ({ page }) => {
  await open(page, "Busy team");
  await bubble(page, "hello").click({ button: "right" });
  await page.getByText("👍").click();
  const [chip, avatar] = await Promise.all([".reactions > *", ".message .avatar"].map((s) => page.locator(s).first().boundingBox()));
  assert.ok(chip.x >= avatar.x + avatar.width, `the reaction is at ${chip.x}, and the avatar at ${avatar.x}`);
});

inGroup("a jump to a date that stops early says so, and continues", async ({ user, page, button }) => {
  const { id } = await admin("POST /conversations", { as: "u1", kind: "group", title: "Old team" });
  const messages = Array(500).fill({ from: "u1", text: "before joining", at: "2024-01-01T00:00:00Z" });
  for (let after = 1; after < 6_000; after += 500) await admin(`POST /conversations/${id}/messages`, { after, quiet: true, messages });
  await admin(`POST /conversations/${id}/members`, { users: [user] });
  await send(id, { text: "welcome" });
  await open(page, "Old team");
  await button("Conversation menu").click();
  await page.getByRole("menuitem", { name: "Jump to date" }).click();
  await button("First message").click();
  await page.getByText("The date wasn’t found yet.").waitFor();
  await button("Show closest match").waitFor();
  if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/date-stopped.png` });
  await button("Continue").click();
  await page.locator(".found", { hasText: "welcome" }).waitFor();
});
