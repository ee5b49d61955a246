// The components in Chromium, through react-native-web, against a real server. SCREENSHOTS names a directory for pictures.
/* global bob, cem, client, id, locationMessage, openPeer, reply */
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { serious } from "../../../web/test/axe.mjs";
import { Device, launch, photo } from "../../../web/test/browser.mjs";
import { backendOf, tokenOf } from "../../../web/test/console.mjs";
import { pageTitle, startLinkedSite } from "../../../web/test/linked-site.mjs";
import { until } from "../../../web/test/wait.mjs";
import { startSite } from "../../react/test/site.mjs";
import { firstApp } from "./first-app.mjs";
import { bundle } from "./web/bundle.mjs";

let site, linked, browser, device, page;
let users = 0;

before(async () => {
  const script = await bundle();
  browser = await launch();
  const lake = (await photo(await browser.newPage(), 2400, 1500)).buffer;
  linked = await startLinkedSite(lake);
  site = await startSite(...linked.flags);
  site.routes.set("/app.js", script);
  site.routes.set("/lake.jpg", lake);
});

afterEach(async () => {
  await screenshot(`end-of-${users}`);
  await device.close();
  assert.deepEqual(device.errors, []);
});

after(async () => {
  await browser?.close();
  await site?.stop();
  linked?.stop();
});

const run = (script, argument) => page.evaluate(script, argument);
const holds = (condition) => page.waitForFunction(condition, null, { polling: 100 });
const show = (props = {}) => run((props) => globalThis.show(props), props);
const button = (name) => page.getByRole("button", { name, exact: true }).first();
const messages = () => page.getByRole("region").last();
const shown = (text) => messages().getByText(text, { exact: true }).last();
const input = () => page.getByRole("textbox");
const screenshot = (name) => process.env.SCREENSHOTS && page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });

/** Opens a new user's app. `id` is their group with `bob` and `cem`. */
async function start(render = show) {
  users++;
  const [token, ...peers] = await Promise.all(["ann", "bob", "cem"].map((name) => tokenOf(site.parley, name + users)));
  const env = { EXPO_PUBLIC_PARLEY_URL: site.socket, EXPO_PUBLIC_PARLEY_TOKEN: token };
  site.routes.set(
    "/",
    `<!doctype html><html lang="en"><title>App</title><body style="margin: 0"><main id="root" style="display: flex; height: 100vh"></main>
    <script>process = ${JSON.stringify({ env })}</script><script type="module" src="/app.js"></script>`,
  );
  device = await Device.open(browser, site, { viewport: { width: 390, height: 780 } });
  page = device.page;
  await render();
  await page.getByText("No conversations yet").waitFor();
  await run(async (peers) => {
    [globalThis.bob, globalThis.cem] = await Promise.all(peers.map(openPeer));
  }, peers);
  await holds(() => [bob, cem].every((peer) => peer.connection.status === "online"));
  await run(async () => {
    await bob.setProfile({ name: "Bob Marsh" });
    await cem.setProfile({ name: "Cem Aydın" });
    globalThis.id = (await bob.createGroup("Lake trip", [client.user, cem.user])).id;
  });
  await holds(() => cem.conversation(id) && client.conversation(id));
}

async function write(text) {
  await input().fill(text);
  await button("Send").click();
}

/** Opens a message's menu with a long press, and chooses items. Every dialog needs `strict: false`: see web/page.jsx. */
async function choose(text, ...items) {
  await shown(text).waitFor(); // a text that was just written may not be in the outbox yet
  await holds(() => client.drafts(id).length === 0);
  await messages().locator('[role="button"][aria-disabled]').waitFor({ state: "detached" }); // the time of a draft
  await shown(text).hover();
  await page.mouse.down();
  await page.getByRole("dialog").waitFor();
  await page.mouse.up();
  for (const item of items) await button(item).click();
}

async function sendPhoto(caption) {
  await button("Attach files").click();
  await button("Remove photo.jpeg").waitFor();
  await write(caption);
  await holds(() => bob.conversation(id).preview?.attachments && client.drafts(id).length === 0);
  await holds(() => [...document.querySelectorAll('[aria-label="View photo"] img')].some((image) => image.naturalWidth === 2048));
}

async function review(name) {
  await screenshot(name);
  assert.deepEqual(await serious(page), [], name);
}

async function inView(text) {
  await until(
    `${text} is not in view`,
    () => shown(text).boundingBox(),
    (box) => box?.y > 60 && box.y < 720,
  );
}

test("the manual's app of at most 20 lines sends, replies, reacts, edits and deletes", async () => {
  assert.ok(firstApp.split("\n").length <= 20);
  await start(() => run(() => globalThis.showFirstApp()));
  await run(() => bob.send(id, "Who brings the tent?"));
  await button(/Lake trip.*Who brings.*unread/).click();
  await holds(() => client.conversation(id).unread === 0);

  await choose("Who brings the tent?", "Reply");
  await button("Cancel reply").waitFor();
  await write("I do");
  await holds(() => [bob, cem].every((peer) => peer.conversation(id).preview?.replyTo));
  await button(/^You, .*, delivered/).waitFor();
  await run(() => Promise.all([bob, cem].map((peer) => peer.markRead(id, peer.conversation(id).last))));
  await button(/^You, .*, read/).waitFor();

  await choose("I do", "React with 👍");
  await page.getByRole("checkbox", { name: "👍 1: You", checked: true }).click();
  await page.getByRole("checkbox").waitFor({ state: "detached" });

  await choose("I do", "Edit");
  await page.getByRole("textbox", { name: "Edit message" }).fill("I will");
  await button("Save").click();
  await holds(() => bob.conversation(id).preview.text === "I will");
  await choose("I will", "Delete", "Delete for everyone");
  await shown("You deleted this message").waitFor();

  await sendPhoto("The lake");
  const {
    caption,
    attachments: [sent],
  } = await run(() => bob.conversation(id).preview);
  assert.deepEqual([caption, sent.width, sent.height, !!sent.thumbnail, await input().inputValue()], ["The lake", 2048, 1280, true, ""]);
  await button("View photo").click();
  await button("Close").click();
  await input().fill("See you");
  await button("Back to chats").click();
  await button(/Draft: See you/).waitFor();
});

test("the screens are accessible in light, dark, a brand's colour and Arabic", async () => {
  await start(() => show({ strict: false }));
  await run(async () => {
    await cem.send((await cem.createDirect(client.user)).id, "Could you pick me up at the station on Saturday morning?");
    await client.send((await client.createDirect(bob.user)).id, "Thanks!");
    await cem.send((await cem.createGroup("نادي القراءة", [client.user])).id, "نلتقي يوم الخميس");
    await bob.send(id, "Where shall we *camp*? See example.com/lake");
  });
  await button(/Lake trip.*camp/).click();
  await sendPhoto("The north shore, last June");
  await holds(() => cem.conversation(id).preview?.attachments);
  await run(async () => {
    const { last } = bob.conversation(id);
    for (const peer of [bob, cem]) await Promise.all([peer.react(id, last, "❤️"), peer.markRead(id, last)]);
    await cem.send(id, "مكان رائع!", { replyTo: last });
  });
  await shown("\u200fمكان رائع!").waitFor(); // a mark sets the direction
  await write("Saturday at nine, then");
  await choose("Saturday at nine, then");
  await review("menu");
  await button("Report").click();
  await holds(() => globalThis.reported === "Saturday at nine, then");

  const conversation = await run(() => id);
  const looks = { light: {}, dark: { theme: "dark" }, brand: { brandColor: "#5b3fd6" }, arabic: { locale: "ar" } };
  const bubbles = new Set();
  for (const [name, look] of Object.entries(looks)) {
    await show({ ...look, strict: false, chat: { conversation: null } });
    await input().waitFor({ state: "detached" });
    await page
      .locator(`main [lang=${look.locale ?? "en"}]`)
      .first()
      .waitFor();
    await review(`list-${name}`);
    await show({ ...look, strict: false, chat: { conversation } });
    await messages().locator('[aria-busy="false"] img').waitFor();
    await review(`chat-${name}`);
    const own = shown("Saturday at nine, then").locator("../..");
    assert.equal((await own.boundingBox()).x < 30, name === "arabic");
    bubbles.add(await own.evaluate((bubble) => getComputedStyle(bubble).backgroundColor));
  }
  assert.equal(bubbles.size, 3);
});

test("a reply streams, stops, fails and is retried", async () => {
  await start();
  await button(/Lake trip/).click();
  await write("What do we need?");
  await holds(() => bob.conversation(id).preview?.text);
  const stream = (text) =>
    run((text) => {
      globalThis.reply = bob.streamReply(id, { markdown: true });
      reply.append(text);
    }, text);
  await stream(
    "## Packing\n\n1. A **tent**, with its poles\n2. [x] Water\n\n| Item | kg |\n|---|--:|\n| Stove | 2 |\n\n```\npack --all\n```\n",
  );
  await shown("Stove").waitFor();
  await page.getByRole("img", { name: "Completed" }).waitFor();
  await button("Stop").click();
  await holds(() => reply.signal.aborted);
  await run(() => reply.finish());
  await button("Stop").waitFor({ state: "detached" });
  await stream("Also bring");
  await shown("Also bring").waitFor();
  await run(() => reply.fail());
  await shown("The reply failed").waitFor();
  await review("replies");
  await button("Try again").click();
  await holds(() => bob.conversation(id).preview.text === "What do we need?");
});

test("cards and files are shown, and a refused message can be resent or discarded", async () => {
  await start();
  await button(/Lake trip/).click();
  await run(async () => {
    await bob.send(id, "The tent ships today", { card: { type: "shop.order", number: "a-17" } });
    await bob.send(id, "Its renderer throws", { card: { type: "shop.order" } });
    const { text, card } = locationMessage({ latitude: 47.6, longitude: 11.3, name: "North shore" });
    await bob.send(id, text, { card });
    await bob.sendFile(id, new TextEncoder().encode("tent"), { name: "list.txt", type: "text/plain" });
  });
  for (const text of ["Order A-17", "Its renderer throws", "North shore"]) await shown(text).waitFor();
  await button(/^list.txt/).click();
  await holds(() => globalThis.opened === "list.txt");

  await run(() => bob.control(id, { frozen: true }));
  await page.getByText("An admin has frozen this conversation.").waitFor();
  await run(() => Promise.all(["One", "Two"].map((text) => client.send(id, text))));
  await page.getByText("Not sent: the conversation was read-only.").nth(1).waitFor();
  await review("cards");
  await run(() => bob.control(id, { frozen: false }));
  await button("Discard").click();
  await shown("Two").waitFor({ state: "detached" });
  await button("Resend").click();
  await holds(() => bob.conversation(id).preview.text === "One");

  await run(() => bob.control(id, { frozen: true }).then(() => client.send(id, "Refused")));
  await page.getByText("Not sent: the conversation was read-only.").waitFor();
  await button("Resend").waitFor({ state: "detached" });
  await run(() => bob.control(id, { frozen: false, slowMode: 3600 }));
  await button("Edit").click();
  await holds(() => document.querySelector("textarea").value === "Refused");
  await run(() => Promise.all(["In time", "Too early"].map((text) => client.send(id, text))));
  await page.getByText(/Slow mode: next message in/).waitFor();
  await holds(() => client.drafts(id).length === 1);
  await run(() => client.description(id)); // the refusal precedes this reply
  await button("Don’t send").waitFor();
  await review("waiting");
  await button("Don’t send").click();
  await shown("Too early").waitFor({ state: "detached" });

  await show({ chat: { conversation: "external:no-such-order" } });
  await page.getByText("This conversation isn’t available.").waitFor();
});

test("an open chat stops at the first message that arrived while the user was away", async () => {
  await start();
  await run(() => bob.send(id, "Hello"));
  await button(/Lake trip.*Hello/).click();
  await holds(() => client.conversation(id).read === 2);
  await show({ chat: { focused: false } });
  await run(async () => {
    for (let i = 1; i <= 40; i++) await bob.send(id, `Message ${i}`);
  });
  await holds(() => client.conversation(id).unread === 40);
  await show();
  await holds(() => client.conversation(id).unread < 40);
  assert.ok((await run(() => client.conversation(id).unread)) > 15);
  await inView("New messages");
  await button(/^Jump to latest/).click();
  await holds(() => client.conversation(id).unread === 0);
});

test("messages under a dialog, and those that a jump passes, stay unread", async () => {
  const read = () => run(() => client.conversation(id).read);
  await start(() => show({ strict: false }));
  await run(() => bob.send(id, "Hello"));
  await button(/Lake trip.*Hello/).click();
  await holds(() => client.conversation(id).read === 2);
  await button("Create a poll").click();
  await page.getByRole("dialog").waitFor();
  await run(async () => {
    for (let i = 1; i <= 60; i++) await bob.send(id, `Message ${i}`);
  });
  await holds(() => bob.conversation(id).last === 62);
  await run(() => bob.pinMessage(id, 55, true));
  await page.getByText("Pinned message", { exact: true }).waitFor();
  assert.equal(await read(), 2);
  await button("Close").click();
  await holds(() => client.conversation(id).read > 2);
  await inView("New messages");

  await button(/^Pinned message.*Message 53/).click();
  await inView("Message 53");
  const back = button("Show earlier unread messages");
  await until("the jump does not end", async () => (await back.count()) > 0 || (await read()) > 40, Boolean);
  const before = await read();
  assert.ok(before < 40, `read up to ${before}`);
  await screenshot("jump");
  await back.click();
  await until("reading does not continue", read, (seq) => seq > before);
  await inView(`Message ${before - 1}`);
  await button(/^Jump to latest/).click();
  await holds(() => client.conversation(id).unread === 0);
});

test("a long chat opens at the first unread message, marks only what is seen, and loads in both directions", async () => {
  await start();
  await run(async () => {
    for (let i = 1; i <= 200; i++) await bob.send(id, `Message ${i}`, i === 200 ? { replyTo: 6 } : {});
  });
  await holds(() => client.conversation(id).last === 201);
  await run(() => client.markRead(id, 101));
  await holds(() => client.conversation(id).unread === 100);
  await show({ chat: { focused: false } });
  await button(/Lake trip/).click();
  await inView("New messages");
  assert.equal(await run(() => client.conversation(id).unread), 100);
  await show();
  await holds(() => client.conversation(id).unread < 100);
  assert.ok((await run(() => client.conversation(id).unread)) > 80);

  async function scrollTo(text, step) {
    const scroll = () => messages().evaluate((list, step) => void (list.scrollTop += step), step);
    await until(`${text} does not load`, () => scroll().then(() => shown(text).count()), Boolean);
  }
  await scrollTo("Message 135", -200);
  await button(/^Jump to latest/).click();
  await inView("Message 200");
  await holds(() => client.conversation(id).unread === 0);
  await scrollTo("Message 140", 300);
  await button(/^Jump to latest/).click();
  await button("Bob Marsh Message 5").click();
  await inView("Message 6");
  await write("Back at the end");
  await inView("Back at the end");
});

test("a long picture keeps its size, an original can be chosen, and the viewer zooms, swipes, forwards and replies", async () => {
  await start(() => show({ strict: false }));
  await button(/Lake trip/).click();
  await button("Attach files").click();
  await page.getByRole("checkbox", { name: "Original quality" }).click();
  await write("Original");
  await holds(() => bob.conversation(id).preview.attachments?.[0].width > 2048);
  await run(() => {
    globalThis.picked = Object.assign(document.createElement("canvas"), { width: 300, height: 2500 }).toDataURL();
  });
  await button("Attach files").click();
  await button("Remove photo.jpeg").waitFor();
  await write("Long");
  await holds(() => bob.conversation(id).preview.attachments[0].height === 2500 && client.drafts(id).length === 0);

  const viewer = page.getByRole("dialog", { name: "Photo" });
  await button("View photo").click();
  const picture = (what, wanted) =>
    until(
      what,
      () => viewer.locator("img[src^=blob], img[src^=http]").boundingBox(),
      (box) => box && wanted(box),
    );
  const { width } = await picture("the top of the long picture", ({ y, height }) => y > 0 && height > 2500);
  await page.mouse.move(50, 400);
  await page.mouse.down();
  await page.mouse.move(300, 400, { steps: 5 });
  await page.mouse.up();
  await picture("the previous photo", ({ height }) => height < width);
  await until(
    "a double tap zooms",
    () => page.mouse.dblclick(200, 400).then(() => picture("the photo", Boolean)),
    (box) => box.width > width,
  );
  await review("viewer");
  await button("Forward").click();
  await page.getByRole("radio", { name: "Lake trip" }).click();
  await page.getByRole("dialog", { name: "Forward" }).getByRole("button", { name: "Send" }).click();
  await holds(() => bob.conversation(id).preview.forwarded && client.drafts(id).length === 0);
  await button("View photo").click();
  await button("Reply").click();
  await button("Cancel reply").waitFor();
});

test("an encrypted chat has a lock and photos, and queues while the server is down", async () => {
  await start();
  await run(async () => {
    globalThis.id = (await bob.createDirect(client.user, { encrypted: true })).id;
    await bob.send(id, "Only for you");
  });
  await button(/end-to-end encrypted.*Only for you/).click();
  await sendPhoto("");
  await site.parley.kill();
  await page
    .getByText(/No connection to the server/)
    .last()
    .waitFor();
  await button("Attach files").click();
  await button("Remove photo.jpeg").waitFor();
  await screenshot("picked");
  await write("From the tunnel");
  await shown("Waiting for connection").waitFor();
  await review("offline");
  await site.parley.start();
  await run(() => [client, bob].forEach((each) => each.reconnect()));
  await holds(() => bob.conversation(id).preview.caption === "From the tunnel");
});

test("link previews, polls and pins", async () => {
  await start(() => show({ strict: false }));
  await run(() => bob.govern(id, { membersEdit: true }));
  await button(/Lake trip/).click();
  await input().fill("Our route: http://trails.example/lake");
  await page.getByText(pageTitle).waitFor();
  await review("link-input");
  await button("Send").click();
  await shown(pageTitle).waitFor();

  await button("Create a poll").click();
  for (const [label, text] of Object.entries({ Question: "Which day?", "Option 1": "Friday", "Option 2": "Saturday" }))
    await page.getByLabel(label).fill(text);
  await review("new-poll");
  await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
  await holds(() => bob.conversation(id).preview.text?.includes("Which day?"));
  await run(() => bob.vote(id, bob.conversation(id).last, [1]));
  await page.getByRole("checkbox", { name: "Saturday, 1 vote" }).click();
  await page.getByRole("checkbox", { name: "Saturday, 2 votes", checked: true }).waitFor();
  await button("View votes").click();
  await page.getByRole("dialog").getByText("Bob Marsh").waitFor();
  await button("Close").click();

  await choose("Which day?", "Pin");
  await button(/^Pinned message.*Which day/).waitFor();
  await review("poll-and-pin");
  await choose("Which day?", "Close poll", "Close poll");
  await shown("Final results").waitFor();
  await button("Pinned messages").click();
  await review("pins");
  await button("Unpin").click();
  await button("Pinned messages").waitFor({ state: "detached" });
});

test("a leading name does not decide a message's direction", async () => {
  await start();
  await run(() => bob.send(id, "@cem ראית את Excel היום?"));
  const row = page.getByText("ראית את Excel").first();
  const direction = (text) => text.evaluate((e) => getComputedStyle(e).direction);
  await row.click();
  assert.equal(await direction(messages().getByText("ראית את Excel").last()), "rtl");
  await input().fill("@cem ראית את Excel היום?");
  assert.equal(await direction(input()), "rtl");
});

test("a row counts a thread's reply, and leads to it", async () => {
  await start(() => show({ strict: false }));
  await run(() => client.send(id, "Who brings what?"));
  await holds(() => bob.conversation(id).preview.text);
  await run(() => bob.send(id, "A tent", { thread: bob.conversation(id).last, threadOnly: true }));
  await button(/A tent.*1 unread/).click();
  await button("Close thread").waitFor();
  await holds(() => client.conversation(id).totalUnread === 0);
});

test("an unread thread opens from the list, takes replies, and can be switched off", async () => {
  await start(() => show({ strict: false }));
  await run(() => client.send(id, "Who brings what?"));
  await holds(() => bob.conversation(id).preview.text);
  await run(() => bob.send(id, "A tent", { thread: bob.conversation(id).last, threadOnly: true }));
  await button(/^Unread threads/).click();
  await button(/Who brings what/).waitFor();
  await review("unread-threads");
  await page.getByRole("dialog").getByText("Who brings what?").click();
  await shown("A tent").waitFor();
  await holds(() => !client.conversation(id).unreadThreads);
  await write("A stove");
  await holds(() => bob.conversation(id).unreadThreads);
  await button("Unfollow").click();
  await button("Follow").waitFor();
  await review("thread");
  await button("Close thread").click();
  await button(/2 replies/).waitFor();
  assert.equal(await shown("A stove").count(), 0);
  await review("thread-summary");
  await show({ strict: false, features: { threads: false } });
  await shown("A stove").waitFor();
});

test("a room folds a tall text, and leaves one row of a blocked user", async () => {
  await start();
  const admin = await backendOf(site.parley);
  const controls = { public: true, permissions: { send: "member" } };
  const room = await admin("POST /conversations", { kind: "channel", title: "Cup final", external_id: "final", controls });
  await run(() => Promise.all([client, bob].map((user) => user.joinRoom("final"))));
  for (const text of ["Spam", "tall\n".repeat(150)]) await admin(`POST /conversations/${room.id}/send`, { from: `bob${users}`, text });
  await button(/Cup final/).click();
  await button("Read more").waitFor();
  await run(() => client.block(bob.user, true));
  await shown("Spam").waitFor({ state: "detached" });
  assert.equal(await messages().getByText("Message from a blocked user").count(), 1);
  await button("Unblock").click();
  await shown("Spam").waitFor();
});
