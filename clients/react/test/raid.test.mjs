// Guests, trolls and a raid, on the page of the guide to live streams. With SHOTS=directory, it saves screenshots.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import { guestTokens } from "../../../examples/react-app/guests.js";
import { chatToken } from "../../../examples/react-app/token.js";
import { bubble, launch, message, write } from "../../../web/test/browser.mjs";
import { call } from "../../../web/test/console.mjs";
import { createRoom } from "../../../web/test/room.mjs";
import { binary } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { Parley } from "../../server/node/dist/index.js";
import { roomFiles } from "./room-site.mjs";
import { startSite, visit } from "./site.mjs";
import { fixServerTime } from "./server-time.mjs";

let site, browser, parley, room, maya, guest;

const raidSize = process.env.LONG ? 200 : 5;
const options = { viewport: { width: 400, height: 640 } };
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const input = (page) => page.getByLabel("Message", { exact: true });
const shot = (page, name) => process.env.SHOTS && page.screenshot({ path: `${process.env.SHOTS}/room-${name}.png` });
const admit = (more) => site.routes.set("/chat-token", chatToken(parley, guestTokens(parley, { secret: "s".repeat(32), ...more })));

async function enter(cookie = "") {
  const response = await fetch(`${site.url}/chat-token`, { method: "POST", headers: { cookie } });
  const { token } = await response.json();
  return { cookie: response.headers.get("set-cookie"), call: (route, body) => call(site.parley, token, route, body) };
}

before(async () => {
  [site, browser] = await Promise.all([startSite("--room-rate", "-1"), launch()]);
  const create = ["key", "create", "events", "--scope", "tokens,conversations,users", "--data", site.parley.data];
  parley = new Parley({ url: site.parley.url, key: execFileSync(binary, create, { encoding: "utf8", stdio: "pipe" }).trim() });
  await until("the key takes effect", () => parley.createToken({ user: "maya" }).catch(() => false), Boolean);
  room = await createRoom(site.parley, "final");
  for (const [path, text] of await roomFiles(site.socket, "final")) site.routes.set(path, text);
  admit();
  [maya, guest] = [await visit(browser, `${site.url}/?user=maya`, options), await visit(browser, `${site.url}/`, options)];
  await Promise.all([input(maya.page).waitFor(), input(guest.page).waitFor()]);
});

after(async () => {
  await Promise.all([browser?.close(), site?.stop()]);
  assert.deepEqual([...maya.errors, ...guest.errors], []);
});

test("a guest's user ID does not let a visitor become them", async () => {
  const profile = async (cookie) => (await enter(cookie)).call("GET /profile");
  const [victim, thief] = [await enter(), await enter()];
  const { user, name } = await victim.call("GET /profile");
  assert.match(name, /^Guest \d+$/);
  assert.match(victim.cookie, /HttpOnly; SameSite=Lax; Secure$/);
  assert.equal((await profile(`theme=dark; ${victim.cookie}`)).user, user);
  for (const forged of [`chat_guest=${user}`, `chat_guest=${user}.00`, thief.cookie.replace(/guest-\w+/, user), "chat_guest=maya"]) {
    assert.ok(![user, "maya"].includes((await profile(forged)).user), forged);
  }
  assert.throws(() => guestTokens(parley, {}), /32 characters/);
});

test("a screen reader gets a new sender's name", async () => {
  await room.say(["Hello from Lisbon"], "fan1");
  assert.equal(await guest.page.getByRole("log").getByText("Lisbon").textContent(), "Priya Nair: Hello from Lisbon");
});

test("recent writers can be mentioned, whether staff or not", async () => {
  const { page } = guest;
  await room.admin(`PUT /conversations/${room.id}/members/fan3/role`, { role: "admin" });
  await room.say(["Welcome"], "fan3");
  await bubble(page, "Welcome").waitFor();
  await input(page).fill("@aik");
  await page.getByRole("option", { name: "Aiko" }).waitFor();
  await input(page).fill("@pri");
  await page.getByRole("option", { name: "Priya Nair" }).waitFor();
  await write(page, "@Aiko @Priya Nair help");
  await bubble(maya.page, "help").waitFor();
  const { messages } = await room.admin(`GET /conversations/${room.id}/messages`);
  assert.deepEqual(messages.find((m) => m.text?.endsWith("help")).mentions.sort(), ["fan1", "fan3"]);
});

test("a follower's stored link preview shows no picture", async () => {
  const image = (await guest.page.screenshot({ type: "jpeg", clip: { x: 0, y: 0, width: 8, height: 8 } })).toString("base64");
  const card = { type: "link", url: "https://example.com/", title: "Look here", image };
  await room.admin(`POST /conversations/${room.id}/send`, { from: "fan4", text: card.url, card });
  await guest.page.locator(".link-card").waitFor();
  assert.equal(await guest.page.locator(".link-card img").count(), 0);
});

test("a banned user leaves one row without a name", async () => {
  const { page } = guest;
  await room.say([...Array(9).fill("spam"), "last spam"], "fan0");
  await message(page, "last spam", "Reply");
  await write(page, "Please stop");
  await bubble(maya.page, "Please stop").waitFor();
  await room.admin(`PUT /conversations/${room.id}/bans/fan0`, { delete_messages: true });
  await room.admin("POST /users", { users: [{ user: "fan0", name: "Cheap watches" }] });
  for (const reload of [false, true]) {
    if (reload) await page.reload();
    const deleted = (text) => text.includes("Removed") && !text.includes("spam");
    await until("the spam is gone", () => page.locator(".messages").textContent(), deleted);
    assert.doesNotMatch(await page.locator(".messages").textContent(), /Daniel|Cheap|fan0/);
    assert.equal(await page.locator(".body", { hasText: "Removed by a moderator" }).count(), 1);
  }
  await shot(page, "banned");
});

test("a text above the limit stays in the composer", async () => {
  const { page } = guest;
  await parley.setControls(room.id, { max_length: 30 });
  await input(page).fill("a".repeat(31));
  await page.getByText("31/30").waitFor();
  await input(page).press("Enter");
  await page.getByRole("alert").getByText("The character limit is 30.").waitFor();
  assert.equal(await input(page).inputValue(), "a".repeat(31));
  await shot(page, "too-long");
  await write(page, "🔥".repeat(30));
  await bubble(maya.page, "🔥").waitFor();
});

test("the number of followers follows", async () => {
  await maya.page.clock.install();
  await maya.page.reload();
  const count = async () => parseInt(await maya.page.locator(".chat-bar .status").textContent());
  await write(maya.page, "Second half");
  await maya.page.locator("li[data-seq]", { hasText: "Second half" }).waitFor();
  const before = await count();
  await (await enter()).call("POST /rooms/join", { external_id: "final" });
  await maya.page.clock.runFor(10_000); // only once: after a longer silence, the SDK would reconnect and sync
  await until("the header counts the new follower", count, (n) => n > before);
});

test(`a moderator ends a raid of ${raidSize} guests in two actions`, async () => {
  await fixServerTime(maya.page, Date.now() + 60_000); // so the raid begins one minute ago
  const raiders = [];
  const spam = (raider) => raider.call(`POST /conversations/${room.id}/messages`, { text: "RAID" });
  const raid = async () => {
    const raider = await enter();
    await raider.call("POST /rooms/join", { external_id: "final" });
    await spam(raider);
    raiders.push(raider);
  };
  while (raiders.length < raidSize) await Promise.all(Array.from({ length: 5 }, raid));

  await press(maya.page, "Pause newcomers");
  await shot(maya.page, "raid");
  await press(maya.page, "1 minute");
  await maya.page.getByRole("button", { name: "Newcomers are paused" }).waitFor();
  for (const raider of raiders) await assert.rejects(spam(raider), /not_allowed/);
  await write(guest.page, "Quiet again");
  await bubble(maya.page, "Quiet again").waitFor();
  await guest.page.reload();
  await write(guest.page, "Still here");
  await bubble(maya.page, "Still here").waitFor();
  await shot(maya.page, "raid-ended");

  const late = await visit(browser, `${site.url}/`, options);
  await late.page.getByText("only people who joined earlier").waitFor();
  await bubble(late.page, "Still here").waitFor();
  await shot(late.page, "newcomer");
  await press(maya.page, "Newcomers are paused");
  await press(maya.page, "Off");
  await input(late.page).waitFor();
});

test("a guest who may only read sees why, and can write with another token", async () => {
  const { page } = guest;
  admit({ readOnly: true });
  await page.reload();
  await page.getByText("You can only read until you sign in.").getByRole("link", { name: "Sign in" }).waitFor();
  await room.say(["Corner!"], "fan2");
  await bubble(page, "Corner!").waitFor();
  await shot(page, "read-only");
  admit();
  await page.reload();
  await write(page, "Signed in");
  await bubble(maya.page, "Signed in").waitFor();
});
