// Previews in drafts, and the pins, polls and threads from before a member joined or encryption began. This is in the long form.
import assert from "node:assert/strict";
import { bubble, encrypt, launch, logIn, long, longOnly, message, open } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { details } from "./keys.mjs";
import { startLinkedSite } from "./linked-site.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

let site, server, browser, page, admin;

before(async () => {
  if (!long) return;
  browser = await launch();
  site = await startLinkedSite("");
  server = await startServer(["serve", "--dev", ...site.flags]);
  ({ page } = await logIn(browser, server, "ann", { viewport: { width: 1200, height: 800 }, serviceWorkers: "block" }));
  admin = await backendOf(server);
});

after(async () => {
  await browser?.close();
  await server?.stop();
  site?.stop();
});

const button = (name) => page.getByRole("button", { name, exact: true });

/** Creates a group, and returns its path in the admin API. */
async function group(title, ...users) {
  const { id } = await admin("POST /conversations", { kind: "group", title, users: users.map((user) => ({ user })) });
  return `/conversations/${id}`;
}

test("a removed preview stays removed until the draft is sent", longOnly, async () => {
  const url = "http://trails.example/lake";
  const input = page.getByLabel("Message", { exact: true });
  for (const title of ["Links", "Other"]) await group(title, "ann", "bob");
  await open(page, "Links");
  await input.fill(url);
  await button("Remove link preview").click();
  let fetches = 0;
  page.on("request", (request) => {
    if (request.url().endsWith("/link-previews")) fetches++;
  });
  for (const leave of [() => open(page, "Other"), () => page.reload()]) {
    await leave();
    await open(page, "Links");
    assert.equal(await input.inputValue(), url);
    await page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 1_000))); // fires after the input's own, shorter timer
  }
  await input.press("Enter");
  await page.locator("li[data-seq]", { hasText: url }).waitFor();
  assert.deepEqual([fetches, await page.locator(".link-card").count()], [0, 0]);
  await input.fill(url);
  await button("Remove link preview").waitFor();
});

test("a later member can unfollow a thread without its root, in a panel with a wide input", longOnly, async () => {
  const path = await group("Earlier thread", "bob");
  const { seq } = await admin(`POST ${path}/send`, { from: "bob", text: "The root" });
  await admin(`POST ${path}/members`, { users: ["ann"] });
  await admin(`POST ${path}/send`, { from: "bob", text: "Ask @ann", mentions: ["ann"], thread: seq, thread_only: true });
  await button(/^Unread threads/).click();
  await page
    .getByRole("dialog")
    .getByRole("button", { name: /Earlier thread/ })
    .click();
  await button("Unfollow").click();
  await button("Follow").waitFor();
  const input = page.getByRole("textbox", { name: "Reply in thread" });
  assert.ok((await input.boundingBox()).width > 260, "only the menu and one button stand beside the input");
  await input.fill("Here I am");
  await input.press("Enter");
  await button("Unfollow").waitFor();
  if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/thread-without-root.png` });
  await button("Close thread").click();
});

test("a later owner can pin although pins that they cannot see fill the list", longOnly, async () => {
  const path = await group("Earlier pins", "bob");
  for (let i = 0; i < 50; i++) {
    const { seq } = await admin(`POST ${path}/send`, { from: "bob", text: `Rule ${i}` });
    await admin(`PUT ${path}/messages/${seq}/pin`);
  }
  await admin(`POST ${path}/members`, { users: ["ann"] });
  await admin(`PUT ${path}/members/ann/role`, { role: "owner" });
  await admin(`POST ${path}/send`, { from: "bob", text: "One more" });
  await open(page, "Earlier pins");
  await message(page, "One more", "Pin");
  await page.getByText("You pinned a message").first().waitFor();
});

test("turning on encryption ends a poll", longOnly, async () => {
  const path = await group("Earlier poll", "ann", "bob");
  await admin(`PUT ${path}/members/ann/role`, { role: "owner" });
  await admin(`POST ${path}/send`, { from: "bob", text: "Lunch?", card: { type: "poll", question: "Lunch?", options: ["Soup", "Rice"] } });
  await open(page, "Earlier poll");
  await bubble(page, "Choose one").waitFor();
  await details(page);
  await encrypt(page);
  await bubble(page, "Final results").waitFor();
  assert.ok(await page.getByRole("checkbox", { name: "Soup" }).isDisabled());
});
