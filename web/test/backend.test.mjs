// Finding users, and what the messenger shows when an app's backend runs the chat.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { begin, bubble, Device, launch, logIn, longOnly, menu, online, open, title } from "./browser.mjs";
import { binary, startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, admin;

/** adminOf returns a function that calls a server's admin API. */
async function adminOf(s) {
  const key = execFileSync(binary, ["key", "create", "test", "--scope", "users,conversations,messages", "--data", s.data], {
    encoding: "utf8",
    stdio: "pipe",
  }).trim();
  const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
  return async (method, path, body) => {
    const call = () => fetch(`${s.url}/v1/admin/${path}`, { method, headers, body: JSON.stringify(body) });
    const response = await until("the key works", call, (r) => r.status !== 401);
    const text = await response.text();
    assert.ok(response.ok, text);
    return JSON.parse(text || "{}");
  };
}

before(async () => {
  server = await startServer(["serve", "--dev", "--compression", "--stream-timeout", "10m"]); // a reply must outlast a slow reload
  admin = await adminOf(server);
  browser = await launch();
  ann = await logIn(browser, server, "ann");
  await admin("POST", "users", {
    users: [
      { user: "u55", name: "Cemal" },
      { user: "u56", name: "Maya Roth" },
      { user: "u57", name: "Maya Lind" },
    ],
  });
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const shows = (page, text) => page.getByText(text).first().waitFor();

async function recipient(page, text) {
  await page.getByRole("button", { name: "New conversation" }).first().click();
  await page.getByLabel("Recipient").fill(text);
  await page.keyboard.press("Enter");
}

test("an offered development user exists before logging in", async () => {
  await begin(ann.page, "dora");
});

test("a user is found by display name, and shown as deleted once erased", async () => {
  await recipient(ann.page, "Cemal");
  await title(ann.page, "Cemal");
  await admin("DELETE", "users/u55");
  await title(ann.page, "Deleted user");
  await shows(ann.page, "This account was deleted.");
  await ann.page.getByText("Cemal").first().waitFor({ state: "detached" });
});

test("a streamed reply grows, survives a reload, and is stopped by its reader", async () => {
  await recipient(ann.page, "Maya Roth");
  await title(ann.page, "Maya Roth");
  const replies = `conversations/${new URL(ann.page.url()).hash.slice(1)}/replies`;
  const { seq } = await admin("POST", replies, { from: "u56" });
  const append = (offset, text) => admin("POST", `${replies}/${seq}/append`, { offset, text });
  await append(0, "One <b>");
  await bubble(ann.page, "One <b>").waitFor();
  await append(7, " word");
  await bubble(ann.page, "One <b> word").waitFor();
  await ann.page.reload();
  await online(ann.page);
  const stop = bubble(ann.page, "One <b> word").getByRole("button", { name: "Stop this reply" });
  await stop.click();
  await until(
    "the writer is asked to stop",
    () => append(12, ""),
    (appended) => appended.stop,
  );
  await admin("POST", `${replies}/${seq}/finish`, { text: "One <b> word." });
  await stop.waitFor({ state: "detached" });
  assert.doesNotMatch(await bubble(ann.page, "One <b> word.").textContent(), /edited/);
  await ann.page.locator(".conversation .preview", { hasText: "One <b> word." }).waitFor();
});

test("an ambiguous name lists the users", longOnly, async () => {
  await recipient(ann.page, "Maya");
  await shows(ann.page, "Several users have this name.");
  await ann.page.getByRole("button", { name: "Maya Lind u57" }).click();
  await title(ann.page, "Maya Lind");
});

test("limits count characters, and members are found by display name", longOnly, async () => {
  await menu(ann.page, "New group");
  const dialog = ann.page.getByRole("dialog");
  await dialog.getByLabel("Add people by name").fill("Maya R");
  await dialog.getByRole("checkbox", { name: "Maya Roth" }).click();
  await dialog.getByLabel("Group name").fill("𐐷".repeat(201));
  await dialog.getByRole("button", { name: "Create group" }).click();
  await shows(dialog, "The name is too long.");
  await dialog.getByLabel("Group name").fill("𐐷".repeat(200));
  await dialog.getByRole("button", { name: "Create group" }).click();
  await shows(ann.page, "Maya Roth, you");
  await menu(ann.page, "Your profile");
  await dialog.getByLabel("Name").fill("ก".repeat(100));
  await dialog.getByRole("button", { name: "Save" }).click();
  await dialog.waitFor({ state: "detached" });
});

test("changes by the backend have no author", longOnly, async () => {
  const { id } = await admin("POST", "conversations", { as: "u56", kind: "group", title: "Order 17" });
  await admin("POST", `conversations/${id}/members`, { users: ["ann"] });
  await admin("POST", `conversations/${id}/members`, { users: ["u57"] });
  await open(ann.page, "Order 17");
  await shows(ann.page, "You were added");
  await shows(ann.page, "Maya Lind was added");
});

test("imported messages show their original date", async () => {
  const { id } = await admin("POST", "conversations", { as: "u56", kind: "group", title: "Archive", members: ["ann"] });
  const messages = [2019, 2021].map((year) => ({ from: "u56", at: `${year}-05-15T12:00:00Z`, text: `written in year ${year - 2000}` }));
  await admin("POST", `conversations/${id}/messages`, { after: 1, messages });
  await open(ann.page, "Archive");
  await bubble(ann.page, "written in year 21").waitFor();
  const days = await ann.page.locator("li.day").allTextContents();
  assert.deepEqual(
    days.map((day) => /\d{4}/.exec(day)?.[0]),
    [undefined, "2019", "2021"], // the group was created today
  );
});

test("the page asks for persistent storage", longOnly, async () => {
  await ann.page.addInitScript(() => {
    navigator.storage.persist = async () => (globalThis.persisted = true);
  });
  await ann.page.reload();
  await ann.page.waitForFunction(() => globalThis.persisted);
});

test("a server on which only the backend creates conversations offers none", longOnly, async (t) => {
  const strict = await startServer(["serve", "--dev", "--create-conversations", "backend"]);
  t.after(() => strict.stop());
  const { page } = await Device.open(browser, strict);
  await page.getByRole("button", { name: "ann" }).click();
  await page.getByRole("heading", { name: "Chats" }).waitFor();
  await online(page);
  await page.getByRole("button", { name: "Menu", exact: true }).click();
  await page.getByRole("menuitem", { name: "Your profile" }).waitFor();
  assert.doesNotMatch(await page.locator("body").ariaSnapshot(), /New (conversation|group|channel)/);
});

test("the page reported no errors", () => {
  assert.deepEqual(ann.errors, []);
});
