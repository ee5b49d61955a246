// Rooms in the messenger and the console.
import assert from "node:assert/strict";
import { serious } from "./axe.mjs";
import { bubble, launch, logIn, mark, message, open, write } from "./browser.mjs";
import { openConsole } from "./console.mjs";
import { createRoom } from "./room.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, room, ann, maya;

const press = (on, name) => on.getByRole("button", { name, exact: true }).click();
const confirm = (page, name) => press(page.getByRole("dialog"), name);
const numbered = (word, length) => Array.from({ length }, (_, i) => `${word} ${i + 1}.`);

before(async () => {
  server = await startServer(["serve", "--dev", "--owner-rooms"]);
  browser = await launch();
  room = await createRoom(server, "final");
  [ann, maya] = [await logIn(browser, server, "ann"), await logIn(browser, server, "maya")];
  await ann.page.goto(room.link);
  await confirm(ann.page, "Follow channel");
  await ann.page.locator(".messages.compact").waitFor();
});

after(async () => {
  await browser?.close();
  await server?.stop();
  assert.deepEqual([...ann.errors, ...maya.errors], []);
});

test("a room holds still while the reader scrolls back, or has a menu open", async () => {
  const { page } = ann;
  await room.say(numbered("early", 70));
  await bubble(page, "early 70.").waitFor();
  await bubble(page, "early 20.").evaluate((e) => e.scrollIntoView());
  const jump = page.getByRole("button", { name: /^Jump to latest/ });
  await jump.waitFor();
  const top = async (text) => (await bubble(page, text).boundingBox()).y;
  const previewed = (text) => page.locator(".conversation", { hasText: text }).waitFor();
  const scrolled = await top("early 20.");
  await room.say(numbered("late", 150));
  await previewed("late 150.");
  assert.equal(await top("early 20."), scrolled);
  await jump.click();

  await bubble(page, "late 150.").click({ button: "right" });
  await page.getByRole("menu").waitFor();
  const chosen = await top("late 150.");
  await room.say(numbered("more", 5));
  await previewed("more 5.");
  assert.equal(await top("late 150."), chosen);
  await page.keyboard.press("Escape");
  await until(
    "the room moves again",
    () => top("late 150."),
    (y) => y < chosen,
  );
});

test("a blocked user's text is hidden in rows, quotes and the list", async () => {
  const { page } = ann;
  await room.say(["Rude words"], "fan0");
  await message(page, "Rude words", "Reply");
  await write(page, "Please stop");
  await mark(page, "Please stop", "sent");
  await room.say(["More rude words"], "fan0");
  await message(page, "More rude words", "Block");
  await confirm(page, "Block");
  await until(
    "the words are hidden",
    () => page.locator(".panes").innerText(),
    (text) => !/rude words/i.test(text),
  );
  await room.say(numbered("spam", 60), "fan0");
  await room.say(["After the flood"], "fan3");
  await bubble(page, "After the flood").waitFor();
  assert.equal(await page.locator(".blocked-row").count(), 1);
  await press(page.locator(".blocked-row").last(), "Unblock");
  await bubble(page, "More rude words").waitFor();
});

test("an admin bans a user and deletes their messages in one step", async () => {
  await open(maya.page, "Cup final");
  await room.say(["Cheap watches", "Cheap bags"], "fan1");
  await bubble(ann.page, "Cheap watches").waitFor();
  await message(maya.page, "Cheap bags", "Ban");
  await confirm(maya.page, "Ban");
  await bubble(ann.page, "Cheap").waitFor({ state: "detached" });
  assert.deepEqual((await room.admin(`GET /conversations/${room.id}/bans`)).users, ["fan1"]);
});

test("so does a moderator in the console", async () => {
  await room.say(["Free coins"], "fan2");
  await bubble(ann.page, "Free coins").waitFor();
  const { page, errors } = await openConsole(browser, server);
  await page.getByRole("link", { name: "Conversations" }).click();
  await page.getByRole("link", { name: "Cup final" }).click();
  await page.locator("li", { hasText: "Free coins" }).getByRole("button", { name: /^Ban/ }).click();
  await page.getByLabel("Delete their messages").check();
  await confirm(page, "Ban");
  await page.getByRole("button", { name: "Lift ban Tomás" }).waitFor();
  await bubble(ann.page, "Free coins").waitFor({ state: "detached" });
  assert.deepEqual(errors, []);
});

test("an owner is warned before a channel's history becomes public", async () => {
  const { page } = maya;
  const { id } = await room.admin("POST /conversations", { as: "maya", kind: "channel", title: "Club news" });
  const controls = async () => (await room.admin(`GET /conversations/${id}`)).controls;
  await open(page, "Club news");
  await page.locator(".chat-bar .who").click();
  await page.getByRole("switch", { name: "Followers can write" }).click();
  await page.getByRole("switch", { name: "Anyone can join" }).click();
  await page.getByRole("dialog").getByText("including earlier ones").waitFor();
  assert.ok(!(await controls())?.public);
  await confirm(page, "Make public");
  await until("it is a room", controls, (c) => c?.public && c.permissions.send === "member");
});

test("a room is accessible", async () => {
  await room.say(["Be kind"], "maya");
  await bubble(ann.page, "Be kind").locator(".staff").waitFor();
  for (const colorScheme of ["light", "dark"]) {
    await ann.page.emulateMedia({ colorScheme });
    assert.deepEqual(await serious(ann.page), []);
  }
});
