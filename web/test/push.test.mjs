// The installed app: push notifications from the server to the screen, and starting offline.
import assert from "node:assert/strict";
import {
  begin,
  bubble,
  encrypt,
  launch,
  logIn,
  longOnly,
  makeGroup,
  mark,
  menu,
  online,
  open,
  reconnect,
  row,
  title,
  write,
} from "./browser.mjs";
import { Installed, startReceiver } from "./push.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, receiver, ann, bob, elsewhere;

before(async () => {
  server = await startServer(["serve", "--dev", "--push-allow", "127.0.0.1/32", "--notify-after", "200ms", "--notify-unread-after", "0"]);
  receiver = await startReceiver();
  browser = await launch();
  [ann, bob] = await Promise.all([Installed.open(server, receiver), logIn(browser, server, "bob")]);
  await enter();
  await begin(bob.page, "ann");
});

after(async () => {
  await ann?.close();
  await browser?.close();
  await server?.stop();
  receiver?.close();
});

async function enter() {
  await ann.page.getByRole("button", { name: "ann" }).click();
  await ann.page.getByRole("heading", { name: "Chats" }).waitFor();
  await online(ann.page);
}

const setting = (name) => ann.page.getByRole("switch", { name });
const active = () => ann.page.getByText("You will be notified even when Parley is closed.").waitFor();
const permit = (setting) =>
  ann.session.send("Browser.setPermission", { permission: { name: "notifications" }, setting, origin: server.url });
const generic = "Parley: You may have new messages.";

/** A payload about a conversation that the server does not know. */
const payload = (n, content) =>
  JSON.stringify({
    type: "message",
    user: "ann",
    conversation: `00000000-0000-8000-8000-00000000000${n}`,
    seq: 1,
    badge: 1,
    title: `c${n}`,
    ...content,
  });

test("Chromium can install the app", async () => {
  const session = await ann.context.newCDPSession(ann.page);
  assert.deepEqual((await session.send("Page.getAppManifest")).errors, []);
  assert.deepEqual((await session.send("Page.getInstallabilityErrors")).installabilityErrors, []);
});

test("the setting explains a denied permission, and subscribes only on a click", async () => {
  await permit("denied");
  await menu(ann.page, "Notifications");
  await ann.page.getByText("Notifications are blocked.").waitFor();
  await ann.page.getByRole("button", { name: "Close", exact: true }).click();
  await permit("granted");
  await menu(ann.page, "Notifications");
  assert.equal(await ann.subscribed(), false);
  await setting("Show notifications").click();
  await active();
});

test("a push wakes the worker with the page closed, and reading elsewhere clears it", async () => {
  await ann.page.close();
  await ann.stopWorker();
  await write(bob.page, "<b>lunch</b> & tea?");
  await ann.deliver(await receiver.payload((c) => c.body?.includes("lunch")));
  await ann.shows("bob: <b>lunch</b> & tea?");

  elsewhere = await logIn(browser, server, "ann");
  await open(elsewhere.page, "bob");
  await ann.deliver(await receiver.payload((c) => c.type === "clear"));
  await ann.shows();
  await elsewhere.page.goto("about:blank");
});

/** Runs in the worker, and lists the notifications that stay on the screen. */
const staying = () =>
  navigator.locks.request(`parley-tray ${self.registration.scope}`, async () =>
    (await self.registration.getNotifications()).filter((n) => n.requireInteraction && !n.lang).map((n) => n.title),
  );

test("a call's notification stays on the screen, and the ordinary one of its message does not replace it", async () => {
  // The worker's clock stands still, so that the ring time cannot end.
  await ann.inWorker(() => {
    const now = Date.now();
    Date.now = () => now;
  });
  await ann.deliver(payload(8, { call: "video", ring_ms: 45_000 }));
  await ann.deliver(payload(8, { body: "New message" }));
  await ann.deliver(payload(9, { body: "later" }));
  await ann.shows("c8: Video call", "c9: later");
  assert.deepEqual(await ann.inWorker(staying), ["c8"]);
  await ann.inWorker(() => void (Date.now = () => new Date().getTime()));
  for (const n of [8, 9]) await ann.deliver(payload(n, { type: "clear" }));
  await ann.shows();
});

test("a call's notification becomes an ordinary one after the ring time", async () => {
  await ann.deliver(payload(8, { seq: 2, call: "voice", ring_ms: 1 }));
  await ann.shows("c8: Voice call");
  await until("the end of the ringing", async () => (await ann.inWorker(staying)).length === 0, Boolean);
  await ann.shows("c8: Voice call");
  await ann.deliver(payload(8, { seq: 2, type: "clear" }));
  await ann.shows();
});

test("a push ends the ringing, and a late one does not start it again", async () => {
  const ring = payload(8, { seq: 3, call: "voice", ring_ms: 45_000 });
  await ann.deliver(ring);
  await ann.shows("c8: Voice call");
  await ann.deliver(payload(8, { seq: 3, ring_end: "missed" }));
  await ann.shows("c8: Missed call");
  await ann.deliver(ring);
  await ann.deliver(payload(9, { seq: 3, body: "later" }));
  await ann.shows("c8: Missed call", "c9: later");
  assert.deepEqual(await ann.inWorker(staying), []);
  for (const n of [8, 9]) await ann.deliver(payload(n, { seq: 3, type: "clear" }));
  await ann.shows();
});

test("a click opens the conversation, and reading it there removes the notification", async () => {
  ann.page = await ann.sameUserTab();
  await row(ann.page, "bob").waitFor();
  await online(ann.page);
  await ann.page.evaluate(() => Object.defineProperty(document, "hidden", { value: true, configurable: true }));
  await write(bob.page, "one");
  await ann.shows("bob: bob: one");
  // A push of the same message takes the place of the page's notification.
  const first = JSON.parse(await receiver.payload((c) => c.type === "message"));
  await ann.deliver(JSON.stringify({ ...first, seq: first.seq + 1, body: "one" }));
  await ann.shows("bob: one");

  await ann.inWorker(async () => {
    const [notification] = await self.registration.getNotifications();
    self.dispatchEvent(new self.NotificationEvent("notificationclick", { notification }));
  });
  await title(ann.page, "bob");
  await ann.shows();

  await write(bob.page, "two");
  await ann.shows("bob: bob: two");
  await ann.page.evaluate(() => {
    delete document.hidden;
    document.dispatchEvent(new Event("visibilitychange"));
  });
  await mark(bob.page, "two", "read");
  await ann.shows();
});

test("in an encrypted conversation a hidden tab shows the text, and a push has none", longOnly, async () => {
  await makeGroup(bob.page, "Locked", "ann");
  await bob.page.locator(".chat-bar .who").click();
  await encrypt(bob.page);
  await write(bob.page, "secret-one");
  await open(ann.page, "Locked");
  await mark(bob.page, "secret-one", "read");
  await ann.page.evaluate(() => Object.defineProperty(document, "hidden", { value: true, configurable: true }));
  await write(bob.page, "secret-two");
  await ann.shows("Locked: bob: secret-two");

  await ann.page.close();
  await ann.stopWorker();
  await write(bob.page, "secret-three");
  const pushed = await receiver.payload((c) => c.title === "Locked" && c.unread === 2);
  assert.doesNotMatch(pushed, /secret/);
  await ann.deliver(pushed);
  await ann.shows("Locked: bob: New message");

  ann.page = await ann.sameUserTab();
  await open(ann.page, "Locked");
  await bubble(ann.page, "secret-three").waitFor();
  await ann.shows();
  await open(ann.page, "bob");
  await open(bob.page, "ann");
});

test("the server sends no text once previews are off", async () => {
  await menu(ann.page, "Notifications");
  await setting("Show message previews").click();
  await ann.page.locator('[role="switch"][aria-checked="false"]').waitFor();
  await active();
  await ann.page.close();
  const first = JSON.parse(await receiver.payload((c) => c.type === "message"));
  await write(bob.page, "a secret");
  const text = await receiver.payload((c) => c.type === "message" && c.seq === first.seq + 3);
  assert.ok(!text.includes("secret"), text);
  await ann.deliver(text);
  await ann.shows("bob: New message");
});

test("with the server stopped, the app shows its history and queues a message", async () => {
  await server.kill();
  ann.page = await ann.sameUserTab();
  await open(ann.page, "bob");
  await bubble(ann.page, "two").waitFor();
  await write(ann.page, "from the train");
  await mark(ann.page, "from the train", "queued");
  await server.start();
  await Promise.all([reconnect(ann.page), reconnect(bob.page)]);
  await bubble(bob.page, "from the train").waitFor();
  await ann.shows();
  await menu(ann.page, "Notifications");
  await setting("Show message previews").click();
  await ann.page.locator('[role="switch"][aria-checked="false"]').waitFor({ state: "detached" });
  await active();
  await ann.page.close();
});

test("late, malformed and misaddressed pushes reveal and replace nothing", async () => {
  await ann.deliver(payload(1, { seq: 5, body: "five" }));
  await ann.shows("c1: five");
  await ann.deliver(payload(1, { seq: 4, body: "four" }));
  await ann.deliver(payload(1, { type: "clear", seq: 4 }));
  await ann.deliver(payload(2, { type: "clear", seq: 3 }));
  await ann.deliver(payload(2, { seq: 3, body: "already read" }));
  await ann.deliver(payload(3, { body: "last" }));
  await ann.shows("c1: five", "c3: last");
  await ann.deliver(payload(1, { seq: 6, body: "six" }));
  await ann.deliver(payload(3, { type: "clear" }));
  await ann.shows("c1: six");

  for (const bad of [
    "{",
    "null",
    payload(4, { seq: "1" }),
    payload(4, { conversation: "../x" }),
    payload(4, { title: {} }),
    payload(4, { user: "bob", body: "not hers" }),
  ]) {
    await ann.deliver(bad);
    await ann.shows("c1: six", generic);
    await ann.observer.evaluate(async () =>
      (await (await navigator.serviceWorker.getRegistration()).getNotifications({ tag: "generic" }))[0].close(),
    );
    await ann.shows("c1: six");
  }
});

test("a changed subscription is registered again, and signing out ends it", async () => {
  ann.page = await ann.sameUserTab();
  await menu(ann.page, "Notifications");
  await active();
  await ann.page.getByRole("button", { name: "Close", exact: true }).click();
  await ann.page.evaluate(() => localStorage.removeItem("test.subscription"));
  await ann.inWorker(() => self.dispatchEvent(new self.ExtendableEvent("pushsubscriptionchange")));
  await until("a new subscription", () => ann.subscribed(), Boolean);

  await ann.shows(); // that of the unknown conversation goes once the page is online
  // A visible page removes a generic notification whenever a conversation changes.
  await ann.page.evaluate(() => Object.defineProperty(document, "hidden", { value: true, configurable: true }));
  await ann.deliver("{");
  await ann.shows(generic);
  await menu(ann.page, "Log out");
  await ann.page.getByRole("button", { name: "Log out", exact: true }).click();
  await ann.page.getByText("Enter a name to log in.").waitFor();
  await ann.shows();
  await ann.page.evaluate(() => {
    delete document.hidden;
  });
  await until(
    "no subscription",
    () => ann.subscribed(),
    (is) => !is,
  );
  await ann.deliver(payload(5, { body: "too late" }));
  await ann.shows(generic);
});

test("revoking the device ends its subscription", async () => {
  await enter();
  await until("a subscription", () => ann.subscribed(), Boolean);
  await elsewhere.page.goto(server.url);
  await menu(elsewhere.page, "Your devices");
  await elsewhere.page.locator(".person", { hasText: "online" }).getByRole("button").click();
  await elsewhere.page.getByRole("dialog", { name: "Log out this device?" }).getByRole("button", { name: "Log out" }).click();
  await ann.page.getByRole("heading", { name: "This device was logged out" }).waitFor();
  await until(
    "no subscription",
    () => ann.subscribed(),
    (is) => !is,
  );
  await ann.shows();
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});
