// End-to-end encryption. The short form has the first two tests; the others continue from them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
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
  message,
  open,
  photo,
  reconnect,
  row,
  texts,
  title,
  write,
} from "./browser.mjs";
import { accessible, attach, details, digits, enter, finishLinking, logOut, onDisk, openLinking, safety, showLinkCode } from "./keys.mjs";
import { startServer } from "./server.mjs";
import { strictTest } from "./strict.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob, cem;
const devices = [];
/** The URLs and WebSocket frames that any page or service worker has sent. */
const sent = [];

/** A browser whose traffic is recorded from before its first request. */
const recording = {
  async newContext(options) {
    const context = await browser.newContext(options);
    context.on("request", (request) => sent.push(decodeURIComponent(request.url())));
    context.on("page", (page) => page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => sent.push(payload.toString()))));
    return context;
  },
};

async function device(user, options) {
  const d = await logIn(recording, server, user, options);
  devices.push(d);
  return d;
}

/** A browser that cannot fetch the code of encryption, so that its device has no keys. */
const keyless = {
  async newContext(options) {
    const context = await browser.newContext({ ...options, serviceWorkers: "block" });
    await context.route(
      (url) => isEncryptionFile(url.href),
      (route) => route.abort(),
    );
    return context;
  },
};

before(async () => {
  server = await startServer();
  browser = await launch();
  [bob, ann] = [await device("bob"), await device("ann")];
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const isEncryptionFile = (url) => /\/assets\/(encryption-.*\.js|.*\.wasm)$/.test(url);
const line = (page, text) => page.locator(".system", { hasText: text });

const cached = (page) =>
  page.evaluate(async () => {
    await navigator.serviceWorker.ready;
    return (await (await caches.open((await caches.keys())[0])).keys()).map((request) => request.url);
  });

test("once encryption is turned on, it hides the text from the server", async () => {
  strictTest();
  await begin(ann.page, "bob");
  await write(ann.page, "in the clear");
  await open(bob.page, "ann");
  await bubble(bob.page, "in the clear").waitFor();

  await details(ann.page);
  await encrypt(ann.page);
  await line(ann.page, "You turned on end-to-end encryption").waitFor();
  await ann.page.keyboard.press("Escape");
  await write(ann.page, "secret-one");
  await bubble(bob.page, "secret-one").waitFor();
  await line(bob.page, "ann turned on end-to-end encryption").waitFor();
  await row(bob.page, "ann").getByText("secret-one").waitFor();
  for (const place of [row(bob.page, "ann"), bob.page.locator(".chat-bar")])
    await place.getByText("end-to-end encrypted").waitFor({ state: "attached" });
  await until(
    "both files are stored for offline use",
    async () => (await cached(bob.page)).filter(isEncryptionFile),
    (files) => files.length === 2,
  );
  assert.deepEqual(
    ["in the clear", "secret-"].map((text) => sent.some((s) => s.includes(text))),
    [true, false],
  );
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});

test("a new browser is usable before the module arrives, gets the history by linking, and withdraws at logout", async () => {
  let release;
  const released = new Promise((resolve) => {
    release = resolve;
  });
  const slow = {
    async newContext(options) {
      const context = await recording.newContext({ ...options, serviceWorkers: "block" });
      await context.route(
        (url) => isEncryptionFile(url.href),
        (route) => released.then(() => route.continue()),
      );
      return context;
    },
  };
  const laptop = await logIn(slow, server, "bob");
  await row(laptop.page, "ann").waitFor();
  release();

  const code = await showLinkCode(laptop.page);
  await openLinking(bob.page);
  await enter(bob.page, "Link a device", code.toLowerCase().replace(/.{20}/g, "$& "));
  await finishLinking(bob.page, laptop.page);
  await open(laptop.page, "ann");
  await bubble(laptop.page, "secret-one").waitFor();

  await logOut(laptop.page);
  const isOnlyDevice = async () => {
    await menu(bob.page, "Your devices");
    const list = bob.page.getByRole("dialog", { name: "Your devices" });
    await list.getByText("This device").first().waitFor();
    const alone = await list.getByText("You are not logged in on any other devices.").isVisible();
    await bob.page.keyboard.press("Escape");
    await list.waitFor({ state: "detached" });
    return alone;
  };
  await until("the laptop has left the list", isOnlyDevice, Boolean); // it is listed until the server sees its socket close
  assert.deepEqual([...bob.errors, ...laptop.errors], []);
  await laptop.close();
});

test("replies, edits, reactions and deletions work", longOnly, async () => {
  await message(bob.page, "secret-one", "Reply");
  await write(bob.page, "secret-reply");
  await bubble(ann.page, "secret-reply").locator(".quote", { hasText: "secret-one" }).waitFor();
  await mark(bob.page, "secret-reply", "read");
  await message(bob.page, "secret-reply", "Edit");
  await bob.page.getByLabel("Edit message").fill("secret-edited");
  await bob.page.keyboard.press("Enter");
  await bubble(ann.page, "secret-edited")
    .getByRole("button", { name: /^Edited/ })
    .click();
  await ann.page.getByRole("dialog").getByText("secret-reply").waitFor();
  await ann.page.keyboard.press("Escape");
  await message(ann.page, "secret-edited", "React with ❤️");
  await bob.page.locator(".reaction", { hasText: "❤️" }).waitFor();
  await write(ann.page, "secret-regret");
  await mark(ann.page, "secret-regret", "read");
  await message(ann.page, "secret-regret", "Delete");
  await ann.page.getByRole("button", { name: "Delete for everyone" }).click();
  await bubble(bob.page, "This message was deleted").waitFor();
});

test("a photo is shown, and a document is fetched at the click and saved under its name", longOnly, async () => {
  await attach(ann.page, await photo(ann.page, 300, 200, "secret-lake.jpg"), "secret-caption");
  const picture = bubble(bob.page, "secret-caption").locator("img:not(.blurred)");
  await until(
    "the photo is decrypted",
    () => picture.evaluate((i) => i.naturalWidth),
    (width) => width === 300,
  );
  await picture.click();
  const [image] = await Promise.all([
    bob.page.waitForEvent("download"),
    bob.page.getByRole("dialog").getByRole("button", { name: "Download" }).click(),
  ]);
  assert.equal(image.suggestedFilename(), "secret-lake.jpg");
  await bob.page.keyboard.press("Escape");

  await attach(ann.page, { name: "secret-notes.txt", mimeType: "text/plain", buffer: Buffer.from("secret-contents") }, "");
  const tab = await bob.sameUserTab(); // not the leader
  await open(tab, "ann");
  const [file] = await Promise.all([tab.waitForEvent("download"), tab.getByRole("button", { name: "Download secret-notes.txt" }).click()]);
  assert.equal(file.suggestedFilename(), "secret-notes.txt");
  assert.equal(readFileSync(await file.path(), "utf8"), "secret-contents");
  await tab.close();
});

test("both users see the same safety number, and a new device clears the mark and leaves a notice", longOnly, async () => {
  for (const { page } of [ann, bob]) {
    await details(page);
    await page.getByRole("button", { name: /^End-to-end encrypted/ }).click();
  }
  const number = await digits(ann.page);
  assert.match(number, /^\d{60}$/);
  assert.equal(await digits(bob.page), number);
  await safety(ann.page).getByRole("switch").press("Space");
  await safety(ann.page).getByRole("switch", { checked: true }).waitFor();
  await accessible(ann.page);
  for (const { page } of [ann, bob]) await page.keyboard.press("Escape");
  await ann.page.locator(".details .verified").waitFor();

  const phone = await device("bob", { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true });
  await ann.page.locator(".details .verified").waitFor({ state: "detached" });
  await ann.page.reload();
  await ann.page.getByRole("button", { name: /^bob’s devices changed/ }).click();
  await safety(ann.page).getByText("You can’t verify bob now").waitFor();
  await ann.page.keyboard.press("Escape");
  await bob.page.getByRole("button", { name: /^Your devices changed/ }).click();
  await bob.page.getByRole("button", { name: "Review your devices" }).click();
  await bob.page.getByText("This device").waitFor();
  await bob.page.reload();

  await write(ann.page, "secret-two");
  await open(phone.page, "ann");
  await bubble(phone.page, "secret-two").waitFor();
  await line(phone.page, "aren’t available on this device").first().waitFor();
  await until(
    "Ann has declined what Bob has already read",
    () => texts(phone.page),
    (all) => all.filter((text) => text !== "This message was deleted").join() === "in the clear,secret-two",
  );
  await accessible(phone.page);
  await phone.close();
});

test("a draft waits for the peer's first device", longOnly, async () => {
  await (await logIn(keyless, server, "cem")).close();
  await ann.page.getByRole("button", { name: "New conversation" }).first().click();
  await encrypt(ann.page);
  await ann.page.getByLabel("Recipient").fill("cem");
  await ann.page.keyboard.press("Enter");
  await title(ann.page, "cem");
  await write(ann.page, "secret-waiting");
  const notice = ann.page.getByText("Waiting for cem to log in");
  await notice.waitFor();
  await mark(ann.page, "secret-waiting", "queued");
  await accessible(ann.page);
  cem = await device("cem");
  await open(cem.page, "ann");
  await bubble(cem.page, "secret-waiting").waitFor();
  await notice.waitFor({ state: "detached" });
});

test("only admins encrypt a group, and its long history is resent or folded into one notice", longOnly, async () => {
  await (await logIn(keyless, server, "dee")).close();
  await makeGroup(ann.page, "Walkers", "bob", "dee");
  await write(ann.page, "before the lock");
  await open(bob.page, "Walkers");
  await details(bob.page);
  await bob.page.getByText("3 members").waitFor();
  assert.equal(await bob.page.getByRole("switch", { name: /encryption/ }).count(), 0);
  await details(ann.page);
  await encrypt(ann.page);
  await ann.page.getByText("dee can’t read messages here").waitFor();
  await bob.page.getByRole("button", { name: "Options for ann" }).click();
  await bob.page.getByRole("menuitem", { name: "Verify safety number" }).click();
  await safety(bob.page).getByRole("switch").click();
  await bob.page.locator(".person", { hasText: "ann" }).locator(".verified").waitFor();
  await bob.page.keyboard.press("Escape");

  await open(bob.page, "ann");
  await write(ann.page, "secret-mention @bob ");
  await row(bob.page, "Walkers").locator(".mentioned").waitFor();
  for (let i = 0; i < 140; i++) await write(ann.page, `secret-${i}.`); // more than the timeline holds
  await mark(ann.page, "secret-139.", "sent");
  const dee = await device("dee");
  await ann.page.getByText("dee can’t read messages here").waitFor({ state: "detached" });
  await write(ann.page, "secret-welcome");
  await open(dee.page, "Walkers");
  await bubble(dee.page, "Waiting for this message").waitFor();
  await ann.page.getByRole("button", { name: "Resend 141" }).click();
  await bubble(dee.page, "secret-0.").waitFor();
  await until(
    "nothing is awaited",
    () => texts(dee.page),
    (all) => !all.includes("Waiting for this message"),
  );

  const laptop = await device("bob"); // Bob's first browser has decrypted them all, so Ann declines
  await open(laptop.page, "Walkers");
  await until(
    "the readable messages are shown",
    () => texts(laptop.page),
    (all) => all.join() === "before the lock",
  );
  assert.equal(await line(laptop.page, "aren’t available on this device").count(), 1);
  await Promise.all([dee.close(), laptop.close()]);
});

test("nothing that was sent or stored has the plaintext", longOnly, () => {
  assert.deepEqual(
    sent.filter((s) => s.includes("secret-")),
    [],
  );
  assert.deepEqual(
    ["in the clear", "secret-"].map((text) => onDisk(server, text)),
    [true, false],
  );
});

test("forwarding works in both directions, and warns before it leaves encryption", longOnly, async () => {
  await makeGroup(ann.page, "Open", "bob");
  await write(ann.page, "public news");
  await mark(ann.page, "public news", "delivered");
  const forward = async (text, to) => {
    await message(ann.page, text, "Forward");
    await ann.page.getByRole("checkbox", { name: to }).click();
    const warnings = await ann.page.getByText("The server can read what you forward").count();
    await ann.page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
    return warnings;
  };
  assert.equal(await forward("public news", "bob"), 0);
  await bubble(bob.page, "public news").getByText("Forwarded").waitFor();
  await open(ann.page, "bob");
  assert.equal(await forward("secret-two", "Open"), 1);
  await row(bob.page, "Open").getByText("secret-two").waitFor();
});

test("a report quotes the plaintext, and says so", longOnly, async () => {
  await write(bob.page, `secret-insult ${"😀".repeat(1200)}`);
  await message(ann.page, "secret-insult", "Report");
  const dialog = ann.page.getByRole("dialog", { name: "Report" });
  await dialog.getByText("will quote the decrypted text").waitFor();
  assert.equal(onDisk(server, "secret-insult"), false);
  await dialog.getByRole("button", { name: "Report" }).click();
  await ann.page.getByText("Report submitted").waitFor();
  assert.equal(onDisk(server, "secret-insult"), true);
});

test("the app opens offline with its keys, and sends later", longOnly, async () => {
  await server.kill();
  const session = await ann.context.newCDPSession(ann.page);
  await session.send("Network.clearBrowserCache");
  await ann.page.reload();
  await bubble(ann.page, "secret-insult").waitFor();
  await details(ann.page);
  await ann.page.getByRole("button", { name: /^End-to-end encrypted/ }).click();
  await safety(ann.page).getByText("You can’t verify bob now").waitFor(); // only the stored keys show the unlinked devices
  await ann.page.keyboard.press("Escape");
  await write(ann.page, "secret-offline");
  await server.start();
  for (const { page } of [ann, bob]) await reconnect(page);
  await bubble(bob.page, "secret-offline").waitFor();
});

test("a damaged message shows as undecryptable, and a damaged commit resets the encryption", longOnly, async () => {
  let damaged = Buffer.from("0001000220", "hex"); // how an MLS private message begins
  await cem.page.routeWebSocket(/\/ws/, (socket) =>
    socket.connectToServer().onMessage((frame) => {
      const at = frame instanceof Buffer ? frame.indexOf(damaged) : -1;
      if (at >= 0) {
        damaged = Buffer.from(frame.subarray(at, at + 100)); // from now on only this one, however often it is read
        frame[at + 100] ^= 1;
      }
      socket.send(frame);
    }),
  );
  await cem.page.reload();
  await open(ann.page, "cem");
  await write(ann.page, "secret-damaged");
  await bubble(cem.page, "This message couldn’t be decrypted").waitFor();
  await accessible(cem.page);

  damaged = Buffer.from("0001000120", "hex"); // a public message: the commit of Ann's new device
  const laptop = await device("ann");
  await line(ann.page, "Encryption was reset by a device of cem").waitFor();
  await write(ann.page, "secret-after-reset");
  await bubble(cem.page, "secret-after-reset").waitFor();
  await laptop.close();
});

test("if encryption cannot be fetched, the page says so and sends nothing in the clear", longOnly, async () => {
  const eve = await logIn(keyless, server, "eve");
  await begin(eve.page, "bob");
  await details(eve.page);
  await encrypt(eve.page);
  await eve.page.getByText("Encryption couldn’t start").waitFor();
  await write(eve.page, "secret-held");
  await eve.page.getByText("once this device has set up encryption").waitFor();
  await eve.context.unrouteAll();
  await eve.page.reload();
  await row(bob.page, "eve").getByText("secret-held").waitFor();
  assert.equal(onDisk(server, "secret-held"), false);
  await eve.close();
});

test("logging out warns, and deletes the keys and the history", longOnly, async () => {
  const databases = () =>
    cem.page.evaluate(async () => (await indexedDB.databases()).map((db) => db.name).filter((name) => name.includes("cem")));
  assert.ok((await databases()).some((name) => name.startsWith("keys")));
  await menu(cem.page, "Log out");
  const dialog = cem.page.getByRole("dialog");
  await dialog.getByText("permanently lost on this device").waitFor();
  await dialog.getByRole("button", { name: "Log out" }).click();
  await cem.page.getByLabel("Name", { exact: true }).waitFor();
  assert.deepEqual(await databases(), []);
  await cem.page.getByLabel("Name", { exact: true }).fill("cem");
  await cem.page.getByRole("button", { name: "Log in", exact: true }).click();
  await open(cem.page, "ann");
  await line(cem.page, "aren’t available on this device").first().waitFor();
  assert.deepEqual(
    (await texts(cem.page)).filter((text) => text !== "Waiting for this message"),
    [],
  );
});

test("no page reported an error", longOnly, () => {
  assert.deepEqual(
    devices.flatMap((d) => d.errors),
    [],
  );
});
