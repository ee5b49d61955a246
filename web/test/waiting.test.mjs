// Whatever is meant for a user shows in every count and notification until they have seen it.
// SCREENSHOTS names a directory for pictures.
import assert from "node:assert/strict";
import { bubble, menu, online, open, row } from "./browser.mjs";
import { backendOf, call, tokenOf } from "./console.mjs";
import { Installed, startReceiver } from "./push.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const notifyFlags = ["--push-allow", "127.0.0.1/32", "--notify-after", "200ms", "--notify-unread-after", "0"];
let server, receiver, seller, page, admin, asSeller;

before(async () => {
  server = await startServer(["serve", "--dev", ...notifyFlags, "--events", "--remind-after", "1m"]);
  receiver = await startReceiver();
  // On a phone, a thread covers its conversation, so the user sees only one of them.
  seller = await Installed.open(server, receiver, { viewport: { width: 390, height: 844 }, permissions: ["notifications"] });
  await seller.context.addInitScript(() => {
    navigator.setAppBadge = async (count) => void (globalThis.iconCount = count);
  });
  admin = await backendOf(server);
  await admin("POST /users", { users: ["ann", "bob", "eve", "shop"].map((user) => ({ user })) });
  const token = await tokenOf(server, "ann");
  asSeller = (route, body) => call(server, token, route, body);
  ({ page } = seller);
  await page.getByRole("button", { name: "ann" }).click();
  await menu(page, "Notifications");
  await page.getByRole("switch", { name: "Show notifications" }).click();
  await page.getByText("You will be notified even when Parley is closed.").waitFor();
});

after(async () => {
  await seller?.close();
  await server?.stop();
  receiver?.close();
});

const button = (name) => page.getByRole("button", { name, exact: true });
const panel = () => page.getByRole("region", { name: "Thread", exact: true });
const gone = (locator) => locator.waitFor({ state: "detached" });
const picture = (name) => process.env.SCREENSHOTS && page.screenshot({ path: `${process.env.SCREENSHOTS}/waiting-${name}.png` });

/** Creates an order's chat, with a notice of the shop that the seller has read. */
async function order(title) {
  const { id } = await admin("POST /conversations", { kind: "group", title, users: ["ann", "bob", "eve"].map((user) => ({ user })) });
  const path = `/conversations/${id}`;
  const say = async (text, more) => (await admin(`POST ${path}/send`, { from: "bob", text, ...more })).seq;
  const root = await say("Shipped to 5 Mill Lane", { from: "shop", notice: true, silent: true });
  await asSeller(`PUT ${path}/marks`, { read: root });
  return { id, path, root, say, reply: (text, more) => say(text, { thread: root, thread_only: true, ...more }) };
}

/** Waits until the tab's title, the app's icon and the server all have this number. */
function counts(n) {
  const look = async () => [
    Number(/^\((\d+)\)/.exec(await page.title())?.[1] ?? 0),
    await page.evaluate(() => globalThis.iconCount),
    (await asSeller("GET /badge")).total ?? 0,
  ];
  return until(`the count ${n}`, look, (all) => all.every((count) => count === n));
}

function badges(title, ...expected) {
  const look = async () => (await row(page, title).locator(".badge").allTextContents()).map((text) => text.split(" ")[0]).join();
  return until(`the badges of ${title}`, look, (shown) => shown === expected.join());
}

const hide = (hidden) =>
  page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, hidden);

async function closeThread() {
  await button("Close thread").click();
  await page.waitForFunction(() => !history.state.thread);
}

test("a buyer's thread reply gets a count, a push and a reminder; one click shows it and clears nothing else", async () => {
  await page.close();
  const [first, second] = [await order("Order 1"), await order("Order 2")];
  await first.reply("Wrong address!");
  const push = await receiver.payload((c) => c.body?.includes("Wrong address!"));
  const { badge, total, thread } = JSON.parse(push);
  assert.deepEqual([badge, total, thread], [1, 1, first.root]);
  await seller.inWorker(() => undefined); // only the notifications of a running worker stay
  await seller.deliver(push);
  const reminded = ({ data }) => data.conversation === first.id && data.users[0].user === "ann";
  let [cursor, reminder] = ["oldest"];
  for (let polls = 0; !reminder && polls < 30; polls++) {
    const feed = await admin(`GET /events?types=conversation.unread&wait=15&cursor=${cursor}`);
    [cursor, reminder] = [feed.cursor, feed.events.find(reminded)];
  }
  assert.deepEqual([reminder?.data.total, reminder?.data.thread], [1, first.root]);

  await second.reply("Is it blue?");
  await seller.deliver(await receiver.payload((c) => c.body?.includes("Is it blue?")));
  page = await seller.sameUserTab();
  await counts(2);
  await badges("Order 1", 1);
  await picture("list");
  await seller.shows("Order 1: bob: Wrong address!", "Order 2: bob: Is it blue?");

  await row(page, "Order 1").click();
  await panel().getByText("Wrong address!").waitFor();
  await counts(1);
  await seller.shows("Order 2: bob: Is it blue?");
  await badges("Order 1");
  await badges("Order 2", 1);
  await picture("thread");

  await seller.inWorker(async () => {
    const [notification] = await self.registration.getNotifications();
    self.dispatchEvent(new self.NotificationEvent("notificationclick", { notification }));
  });
  await panel().getByText("Is it blue?").waitFor();
  await counts(0);
  await page.goto(server.url);
  await row(page, "Order 1").waitFor();
  await online(page);
});

test("reading a thread leaves the chat's message and its notification", async () => {
  const chat = await order("Order 3");
  await hide(true);
  await chat.say("Please call me");
  await seller.shows("Order 3: bob: Please call me");
  await chat.reply("Thanks", { silent: true });
  await counts(2);
  await hide(false);
  await row(page, "Order 3").filter({ hasText: "Thanks" }).click();
  await panel().getByText("Thanks").waitFor();
  await counts(1);
  await seller.shows("Order 3: bob: Please call me");
  await closeThread();
  await counts(0);
  await seller.shows();
  await button("Back to chats").click();
});

test("reading the chat leaves a mention in a thread", async () => {
  const chat = await order("Order 4");
  await chat.reply("@ann urgent", { mentions: ["ann"] });
  await chat.say("Hello?");
  await badges("Order 4", "@", 2);
  await open(page, "Order 4");
  await counts(1);
  await badges("Order 4", "@", 1);
  await picture("mention");
  await page.locator(".thread-summary", { hasText: "you were mentioned" }).click();
  await counts(0);
  await badges("Order 4");
  await closeThread();
  await button("Back to chats").click();
});

test("a reply whose root is out of reach is read where the timeline shows it", async () => {
  const { id } = await admin("POST /conversations", { kind: "group", title: "Handed over", users: [{ user: "bob" }] });
  const send = (message) => admin(`POST /conversations/${id}/send`, { from: "bob", ...message });
  const { seq } = await send({ text: "Before Ann joined" });
  await admin(`POST /conversations/${id}/members`, { users: ["ann"] });
  await send({ text: "Still open", thread: seq, thread_only: true });
  await send({ text: "Hello?" });
  await counts(2);
  await open(page, "Handed over");
  await bubble(page, "Still open").waitFor();
  await counts(0);
  await button("Back to chats").click();
});

test("without the permissions, nothing offers a thread or a poll", async () => {
  const chat = await order("Order 5");
  await chat.reply("Thanks");
  await chat.say("Hello?");
  await row(page, "Order 5").filter({ hasText: "Hello?" }).click();
  const poll = page.getByRole("menuitem", { name: "Create a poll" });
  await button("Insert").click();
  await poll.waitFor();
  await admin(`PATCH ${chat.path}/controls`, { permissions: { thread: "nobody", poll: "nobody" } });
  await gone(poll);
  await button("Insert").click();
  await gone(page.getByRole("menu"));
  await bubble(page, "Hello?").click({ button: "right" });
  await page.getByRole("menuitem", { name: "Reply", exact: true }).waitFor();
  assert.equal(await page.getByRole("menuitem", { name: "Reply in thread" }).count(), 0);
  await page.keyboard.press("Escape");
  await page.locator(".thread-summary").click();
  await panel().getByText("You don’t have permission to send messages here.").waitFor();
  await counts(0);
});

test("a hidden page notifies of messages and thread replies by the same rule", async () => {
  const mentions = ["ann"];
  const muted = { muted_until: "2999-01-01T00:00:00Z" };
  const cases = [
    { name: "blocked", message: { from: "eve", mentions } },
    { name: "silent", message: { silent: true, mentions } },
    { name: "muted", preferences: muted },
    { name: "archived", preferences: { archived: true } },
    { name: "muted mention", preferences: muted, message: { mentions }, notifies: true },
    { name: "archived mention", preferences: { archived: true }, message: { mentions }, notifies: true },
    { name: "plain", notifies: true },
  ];
  await asSeller("PUT /blocks/eve");
  await hide(true);
  const expected = [];
  for (const { name, preferences, message, notifies } of cases) {
    for (const send of ["say", "reply"]) {
      const chat = await order(`${name} ${send}`);
      await chat.say("Something else is unread", { silent: true, mentions }); // so a wrong notification would stay
      if (preferences) await asSeller(`PATCH ${chat.path}/preferences`, preferences);
      await chat[send]("Hello", message);
      if (notifies) expected.push(`${name} ${send}: bob: Hello`);
    }
  }
  await seller.shows(...expected);
  assert.deepEqual(seller.errors, []);
});
