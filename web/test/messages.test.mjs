// What one does with a message that is there: answer it, react, edit, delete, mention.
import assert from "node:assert/strict";
import { begin, bubble, launch, logIn, long, longOnly, makeGroup, mark, message, online, open, row, texts, write } from "./browser.mjs";
import { sendAll } from "./fill.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob;

before(async () => {
  server = await startServer();
  browser = await launch();
  [bob, ann] = [await logIn(browser, server, "bob"), await logIn(browser, server, "ann")];
  await begin(ann.page, "bob");
  await write(ann.page, "the first of all");
  await open(bob.page, "ann");
  await bubble(bob.page, "the first of all").waitFor();
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

test("an answer quotes what it answers, and leads there", longOnly, async () => {
  const lines = Array.from({ length: 36 }, (_, i) => `line ${i}\n.\n.\n.\n.\n.`);
  if (long) for (const text of lines) await write(ann.page, text);
  else await sendAll(ann, "bob", lines);
  await mark(ann.page, "line 35", "read");
  await ann.page.reload();
  await online(ann.page);
  await bubble(ann.page, "line 35").waitFor();
  assert.equal(await bubble(ann.page, "the first of all").count(), 0, "it is not in the page");
  await bob.page.getByRole("region", { name: "Messages" }).focus();
  await bob.page.keyboard.press("Home");
  await message(bob.page, "the first of all", "Reply");
  await bob.page.locator(".about", { hasText: "the first of all" }).waitFor();
  await write(bob.page, "to that I say yes");
  const answer = bubble(ann.page, "to that I say yes");
  await answer.locator(".quote", { hasText: "the first of all" }).click();
  await until("the first message is in sight", () => ann.page.locator('li[data-seq="1"]', { hasText: "the first of all" }).evaluate((li) => {
    const [of, box] = [li, li.closest(".messages")].map((e) => e.getBoundingClientRect());
    return of.top >= box.top && of.bottom <= box.bottom;
  }), (is) => is);
  await ann.page.getByRole("button", { name: /^Jump to latest message/ }).click();
  await answer.waitFor();
});

test("the mouse brings emoji beside a message; they are counted, and can be taken back", async () => {
  await write(ann.page, "cake at four");
  await bubble(bob.page, "cake at four").hover();
  await bob.page.locator(".tools").getByRole("button", { name: "React" }).hover();
  await bob.page.getByRole("button", { name: "React with ❤️" }).click();
  const hearts = (page) => bubble(page, "cake at four").locator("xpath=ancestor::li").locator(".reaction");
  await hearts(ann.page).getByText("❤️").waitFor();
  assert.equal(await hearts(ann.page).getAttribute("title"), "bob");
  await hearts(ann.page).click();
  await hearts(bob.page).getByText("2").waitFor();
  await message(bob.page, "cake at four", "View reactions");
  await bob.page.getByRole("dialog", { name: "2 reactions" }).getByText("ann").waitFor();
  await bob.page.keyboard.press("Escape");
  await hearts(bob.page).click();
  await until("one is left", () => hearts(ann.page).innerText(), (t) => t.trim() === "❤️");
});

test("an edited message says so, and what it was before", async () => {
  await write(ann.page, "see you at sevn");
  await bubble(bob.page, "see you at sevn").waitFor();
  await mark(ann.page, "see you at sevn", "read");
  await ann.page.getByLabel("Message", { exact: true }).press("ArrowUp");
  const field = ann.page.getByLabel("Edit message");
  assert.equal(await field.inputValue(), "see you at sevn");
  await field.fill("see you at seven");
  await field.press("Enter");
  await bubble(bob.page, "see you at seven").getByRole("button", { name: "Edited" }).click();
  const dialog = bob.page.getByRole("dialog", { name: "Edit history" });
  await until("both are there", () => dialog.locator(".body").allInnerTexts(), (all) => all.join() === "see you at seven,see you at sevn");
  await bob.page.keyboard.press("Escape");
  assert.equal(await ann.page.getByLabel("Message", { exact: true }).inputValue(), "");
});

test("an edit that is still on its way leaves the next one alone", longOnly, async () => {
  await write(ann.page, "the first of tow");
  await write(ann.page, "the secnd of two");
  await mark(ann.page, "the secnd of two", "read");
  await ann.page.getByLabel("Message", { exact: true }).press("ArrowUp");
  const field = ann.page.getByLabel("Edit message");
  await field.fill("the second of two");
  server.process.kill("SIGSTOP"); // a slow line
  await field.press("Enter");
  await message(ann.page, "the first of tow", "Edit");
  await until("the other is edited", () => field.inputValue(), (t) => t === "the first of tow");
  await field.fill("the first of two");
  server.process.kill("SIGCONT");
  await bubble(ann.page, "the second of two").waitFor();
  await bubble(bob.page, "the second of two").waitFor();
  await field.press("Enter");
  await bubble(bob.page, "the first of two").waitFor();
  await until("nothing is edited", () => field.count(), (n) => n === 0);
});

test("deleted for everyone: a note stays, and nothing is unread", async () => {
  await bob.page.keyboard.press("Escape");
  await bob.page.getByText("Select a conversation").waitFor();
  await write(ann.page, "a secret");
  await row(bob.page, "ann").locator(".badge", { hasText: "1" }).waitFor();
  await message(ann.page, "a secret", "Delete");
  await ann.page.getByRole("button", { name: "Delete for everyone" }).click();
  await bubble(ann.page, "You deleted this message").waitFor();
  await until("the badge goes", () => row(bob.page, "ann").locator(".badge").count(), (n) => n === 0);
  await row(bob.page, "ann").getByText("This message was deleted").waitFor();
  await open(bob.page, "ann");
  await bubble(bob.page, "This message was deleted").waitFor();
  assert.ok(!(await bob.page.content()).includes("a secret"));
});

test("deleted for oneself: gone here, also after a reload, and there for the other", async () => {
  await write(ann.page, "keep this to yourself");
  await bubble(bob.page, "keep this to yourself").waitFor();
  await mark(ann.page, "keep this to yourself", "read");
  await message(bob.page, "keep this to yourself", "Delete");
  assert.equal(await bob.page.getByRole("button", { name: "Delete for everyone" }).count(), 0, "it is not his");
  await bob.page.getByRole("button", { name: "Delete for me" }).click();
  await bubble(bob.page, "keep this to yourself").waitFor({ state: "detached" });
  await bob.page.reload();
  await online(bob.page);
  await bubble(bob.page, "see you at seven").waitFor();
  assert.ok(!(await texts(bob.page)).includes("keep this to yourself"));
  assert.ok((await texts(ann.page)).includes("keep this to yourself"));
});

test("who is mentioned is told, though he has muted the group", async () => {
  await makeGroup(ann.page, "Rowers", "bob");
  await row(bob.page, "Rowers").click({ button: "right" });
  await bob.page.getByRole("menuitem", { name: "Mute" }).click();
  const field = ann.page.getByLabel("Message", { exact: true });
  await field.pressSequentially("who brings the oars, @b");
  await ann.page.getByRole("option", { name: "bob" }).waitFor();
  await field.press("Enter");
  assert.equal(await field.inputValue(), "who brings the oars, @bob ");
  await field.press("Enter");
  await row(bob.page, "Rowers").locator(".badge.mentioned").waitFor();
  await open(bob.page, "Rowers");
  await bubble(bob.page, "who brings the oars").locator(".mention", { hasText: "@bob" }).waitFor();
  await until("the mark goes", () => row(bob.page, "Rowers").locator(".badge.mentioned").count(), (n) => n === 0);
});

test("a group can be reported, though it is new", longOnly, async () => {
  await bob.page.locator(".chat-bar .who").click();
  await bob.page.getByRole("button", { name: "Report", exact: true }).click();
  await bob.page.getByRole("dialog", { name: "Report" }).getByRole("button", { name: "Report" }).click();
  await bob.page.getByText("Report submitted. Thank you.").waitFor();
  await bob.page.getByRole("button", { name: "Close details" }).click();
});

test("a text is forwarded, and says so", async () => {
  await message(ann.page, "who brings the oars", "Forward");
  const dialog = ann.page.getByRole("dialog", { name: "Forward" });
  await dialog.getByRole("checkbox", { name: "bob" }).click();
  await dialog.getByRole("button", { name: "Send" }).click();
  await open(bob.page, "ann");
  await bubble(bob.page, "who brings the oars").getByText("Forwarded").waitFor();
});

test("all of it by keys", async () => {
  const { page } = ann;
  await page.getByRole("region", { name: "Messages" }).focus();
  await page.keyboard.press("ArrowUp");
  await until("the last message has the focus", () => page.evaluate(() => document.activeElement.textContent), (t) => t.includes("who brings the oars"));
  await page.keyboard.press("Enter");
  await page.getByRole("menu", { name: "Message options" }).waitFor();
  await page.keyboard.press("Enter"); // the first emoji
  await page.locator(".reaction", { hasText: "👍" }).waitFor();
  await until("the focus is back", () => page.evaluate(() => document.activeElement.dataset.seq !== undefined), (is) => is);
});

test("nothing was complained about", () => {
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});
