// A group: made, named, filled, emptied. What happens is told in it, to all.
import assert from "node:assert/strict";
import { begin, bubble, expectToast, launch, logIn, longOnly, mark, menu, message, open, row, title, write, photo } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob, cem;

before(async () => {
  server = await startServer();
  browser = await launch();
  [ann, bob, cem] = [await logIn(browser, server, "ann"), await logIn(browser, server, "bob"), await logIn(browser, server, "cem")];
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const told = (page, text) => page.locator(".system", { hasText: text }).last().waitFor();
const details = (page) => page.locator(".chat-bar .who").click();
const about = (page, name) => page.getByRole("button", { name: `Options for ${name}` }).click();

async function add(dialog, name) {
  await dialog.getByLabel("Add people by name").fill(name);
  await dialog.getByLabel("Add people by name").press("Enter");
}

test("ann makes a group with bob, and both write in it", async () => {
  await menu(ann.page, "New group");
  const dialog = ann.page.getByRole("dialog");
  await dialog.getByLabel("Group name").fill("Walkers");
  await add(dialog, "bob");
  await dialog.getByRole("button", { name: "Create group" }).click();
  await title(ann.page, "Walkers");
  await told(ann.page, "You created the group “Walkers”");
  await open(bob.page, "Walkers");
  await told(bob.page, "ann created the group “Walkers”");
  await write(ann.page, "sunday at nine?");
  await bubble(bob.page, "sunday at nine?").waitFor();
  await bob.page.locator(".bubble .from", { hasText: "ann" }).waitFor();
});

test("cem is added, and the ticks say who has read", async () => {
  await details(ann.page);
  await ann.page.getByRole("button", { name: "Add people" }).click();
  const dialog = ann.page.getByRole("dialog");
  await add(dialog, "cem");
  await dialog.getByRole("button", { name: "Add 1" }).click();
  await told(bob.page, "ann added cem");
  await ann.page.getByText("3 members").waitFor();
  // The dialog holds the focus until the server's reply, which can come after the member list has changed.
  await ann.page.getByRole("button", { name: "Add people" }).and(ann.page.locator(":focus")).waitFor();
  await write(ann.page, "welcome, cem");
  await ann.page.getByText("Read by 1 of 2").waitFor();
  await mark(ann.page, "welcome, cem", "delivered");
  await open(cem.page, "Walkers");
  await told(cem.page, "ann added you");
  await mark(ann.page, "welcome, cem", "read");
  await bubble(ann.page, "welcome, cem").getByRole("button").click();
  const panel = ann.page.locator(".read-by");
  await panel.getByText("Read by 2 of 2").waitFor();
  assert.deepEqual((await panel.locator("li bdi").allInnerTexts()).sort(), ["bob", "cem"]);
  await bubble(ann.page, "welcome, cem").getByRole("button").click();
});

test("the group is renamed, on every screen", async () => {
  await ann.page.getByRole("button", { name: "Rename group" }).click();
  await ann.page.getByRole("textbox", { name: "Group name" }).fill("Hikers");
  await ann.page.getByRole("button", { name: "Save name" }).click();
  await title(bob.page, "Hikers");
  await told(bob.page, "ann renamed the group to “Hikers”");
  await row(cem.page, "Hikers").waitFor();
});

test("roles: bob becomes an admin, and may remove cem", async () => {
  await about(ann.page, "bob");
  await ann.page.getByRole("menuitem", { name: "Make admin" }).click();
  await told(bob.page, "ann made you an admin");
  await details(bob.page);
  await about(bob.page, "cem");
  await bob.page.getByRole("menuitem", { name: "Remove from group" }).click();
  await bob.page.getByRole("button", { name: "Remove", exact: true }).click();
  await told(ann.page, "bob removed cem");
  await until("cem's list", () => row(cem.page, "Hikers").count(), (n) => n === 0);
});

test("a picture and a description, which all see", longOnly, async () => {
  await ann.page.getByRole("button", { name: "Add picture and description" }).click();
  const dialog = ann.page.getByRole("dialog", { name: "Edit group info" });
  await dialog.getByLabel("Description").fill("Every second Sunday, at nine.");
  await dialog.getByLabel("Picture").setInputFiles(await photo(ann.page, 90, 60));
  await dialog.getByRole("button", { name: "Remove picture" }).waitFor();
  await dialog.getByRole("button", { name: "Save" }).click();
  await told(bob.page, "ann updated the description or picture");
  await bob.page.locator(".description", { hasText: "Every second Sunday" }).waitFor();
  await row(bob.page, "Hikers").locator("img.face").waitFor({ state: "attached" });
});

test("cem comes back by a link, reads what admins write, and may then write himself", longOnly, async () => {
  await ann.context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await ann.page.getByRole("button", { name: "Invite via link" }).click();
  await ann.page.getByRole("button", { name: "Create invite link" }).click();
  await ann.page.getByText("Link copied").waitFor();
  const link = await ann.page.evaluate(() => navigator.clipboard.readText());
  await ann.page.keyboard.press("Escape");
  await ann.page.getByRole("button", { name: "Member permissions" }).click();
  const policy = ann.page.getByRole("dialog", { name: "Member permissions" });
  await policy.getByRole("switch", { name: "Send messages" }).click();
  await told(bob.page, "ann changed member permissions");
  await cem.page.goto(link);
  await cem.page.getByRole("dialog", { name: "Invitation" }).getByText("Every second Sunday").waitFor();
  await cem.page.getByRole("button", { name: "Join group" }).click();
  await title(cem.page, "Hikers");
  await told(ann.page, "cem joined via invite link");
  await cem.page.getByText("Only admins can send messages.").waitFor();
  await policy.getByRole("switch", { name: "Send messages" }).click();
  await ann.page.keyboard.press("Escape");
  await write(cem.page, "here I am again");
  await bubble(ann.page, "here I am again").waitFor();
  await cem.page.locator(".who").click();
  await cem.page.getByRole("button", { name: "Leave group" }).click();
  await cem.page.getByRole("button", { name: "Leave", exact: true }).click();
  await told(ann.page, "cem left");
});

test("bob leaves, and ann is alone in it", async () => {
  await bob.page.getByRole("button", { name: "Leave group" }).click();
  await bob.page.getByRole("button", { name: "Leave", exact: true }).click();
  await until("bob's list", () => row(bob.page, "Hikers").count(), (n) => n === 0);
  await bob.page.locator(".nothing-open").waitFor(); // the reply closes the chat, and can come after the list has changed
  await told(ann.page, "bob left");
  await ann.page.getByText("1 member", { exact: true }).waitFor();
});

test("a channel: ann writes, bob follows it by a link and reads", longOnly, async () => {
  await menu(ann.page, "New channel");
  await ann.page.getByLabel("Channel name").fill("Trail news");
  await ann.page.getByRole("button", { name: "Create channel" }).click();
  await title(ann.page, "Trail news");
  await write(ann.page, "the bridge is open");
  await mark(ann.page, "the bridge is open", "sent");
  await ann.page.getByRole("button", { name: "Invite via link" }).click();
  await ann.page.evaluate(() => navigator.clipboard.writeText("none")); // the link to the group may be there
  await ann.page.getByRole("button", { name: "Create invite link" }).click();
  const link = await until("the link is copied", () => ann.page.evaluate(() => navigator.clipboard.readText()), (text) => text !== "none");
  await ann.page.keyboard.press("Escape");
  await bob.page.goto(link);
  await bob.page.getByRole("button", { name: "Follow channel" }).click();
  await title(bob.page, "Trail news");
  await bubble(bob.page, "the bridge is open").waitFor();
  await bob.page.getByText("Only admins can send messages.").waitFor();
});

test("who is blocked is heard no more, and does not learn of it", async () => {
  await begin(bob.page, "cem");
  await details(bob.page);
  await bob.page.getByRole("button", { name: "Block", exact: true }).click();
  await bob.page.getByRole("dialog").getByRole("button", { name: "Block", exact: true }).click();
  await bob.page.getByText("You have blocked cem.").waitFor();
  await begin(cem.page, "bob");
  await write(cem.page, "can you hear me?");
  await mark(cem.page, "can you hear me?", "sent");
  await bob.page.getByRole("button", { name: "Unblock" }).first().click();
  await bob.page.getByLabel("Message", { exact: true }).waitFor();
  await write(cem.page, "and now?");
  await bubble(bob.page, "and now?").waitFor();
  assert.equal(await bubble(bob.page, "can you hear me?").count(), 0);
});

test("what is reported is told to nobody in the conversation", async () => {
  await message(bob.page, "and now?", "Report");
  const dialog = bob.page.getByRole("dialog", { name: "Report" });
  await dialog.getByLabel("Spam").check();
  await expectToast(bob.page, "Report submitted. Thank you.", () => dialog.getByRole("button", { name: "Report" }).click());
});

test("messages of a conversation can be set to disappear, and all are told", longOnly, async () => {
  await begin(ann.page, "bob");
  await write(ann.page, "between us");
  await open(bob.page, "ann");
  if (!(await ann.page.getByRole("complementary", { name: "Contact details" }).isVisible())) await details(ann.page);
  await ann.page.getByRole("button", { name: "Disappearing messages off" }).click();
  await ann.page.getByRole("dialog").getByLabel("After 7 days").click();
  await ann.page.getByRole("button", { name: "Disappearing messages after 7 days" }).waitFor();
  await told(bob.page, "ann set messages to disappear after 7 days");
  await told(ann.page, "You set messages to disappear after 7 days");
});

test("nothing was complained about", () => {
  assert.deepEqual([...ann.errors, ...bob.errors, ...cem.errors], []);
});
