// Formatting, bare links, the emoji picker, selecting, the gallery, clearing a chat and group pictures.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import {
  begin,
  bubble,
  encrypt,
  expectToast,
  hasFocus,
  launch,
  logIn,
  longOnly,
  makeGroup,
  mark,
  message,
  online,
  open,
  photo,
  row,
  texts,
  write,
} from "./browser.mjs";
import { sendAll } from "./fill.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob;
const emojiFetches = [];

before(async () => {
  server = await startServer();
  browser = await launch();
  [bob, ann] = [
    await logIn(browser, server, "bob"),
    await logIn(browser, server, "ann", { permissions: ["clipboard-read", "clipboard-write"] }),
  ];
  ann.context.on("request", (r) => {
    if (r.url().includes("/assets/data-")) emojiFetches.push(r.url());
  });
  await makeGroup(ann.page, "Hikers", "bob");
  await ann.page.locator(".chat-bar .status", { hasText: "bob" }).waitFor(); // a mention needs the member list
  await open(bob.page, "Hikers");
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const button = (page, name) => page.getByRole("button", { name, exact: true });
const accessible = async (page) => assert.deepEqual(await violations(page), []);
const shown = (page, want) =>
  until(
    "the messages",
    () => texts(page),
    (all) => JSON.stringify(all) === JSON.stringify(want),
  );
const loaded = (images, count) =>
  until(
    "the pictures",
    () => images.evaluateAll((all) => all.filter((i) => i.naturalWidth > 0).length),
    (n) => n === count,
  );

async function details(page, name) {
  if ((await page.locator(".details").count()) === 0) await page.locator(".chat-bar .who").click();
  await button(page.locator(".details"), name).click();
}

async function attach(page, files) {
  await page.getByLabel("Files", { exact: true }).setInputFiles(files);
  await button(page.getByRole("dialog"), "Send").click();
}

async function setPicture(page) {
  await details(page, "Add picture and description");
  await page
    .getByRole("dialog")
    .getByLabel("Picture")
    .setInputFiles(await photo(page, 90, 60));
  await button(page, "Remove picture").waitFor();
  await accessible(page);
  await button(page, "Save").click();
}

test("markers format a message and are left out of its preview, and bare domains are links", async () => {
  await write(ann.page, "*Plan for @bob* _a ~b~_ `*<i>*` snake_case_word notes.txt *example.com/a_b_c*\n```\nx = 1\n```");
  const body = bubble(bob.page, "Plan for").locator(".body");
  await body.waitFor();
  assert.deepEqual(
    await body
      .locator("strong, em, s, code, a, .mention, i")
      .evaluateAll((all) => all.map((e) => `${e.localName} ${e.href ?? e.textContent}`)),
    [
      "strong Plan for @bob",
      "b @bob",
      "em a b",
      "s b",
      "code *<i>*",
      "strong example.com/a_b_c",
      "a https://example.com/a_b_c",
      "code x = 1",
    ],
  );
  await row(bob.page, "Hikers").getByText("Plan for @bob a b *<i>* snake_case_word").waitFor();
});

test("the emoji picker loads when it opens, and works by keyboard in the composer and for reactions", async () => {
  const { page } = ann;
  const field = page.getByLabel("Message", { exact: true });
  await field.fill("off we go");
  await field.evaluate((f) => f.setSelectionRange(4, 4));
  assert.deepEqual(emojiFetches, []);
  await button(page, "Insert emoji").click();
  await page.getByLabel("Search emoji").fill("rocket");
  await button(page, "rocket").waitFor();
  assert.notDeepEqual(emojiFetches, []);
  await accessible(page);
  await page.keyboard.press("Enter");
  await until(
    "the input has the focus",
    () => field.evaluate((f) => f === document.activeElement && f.selectionStart),
    (at) => at === 6,
  );
  await page.keyboard.press("Enter");
  await mark(page, "off 🚀we go", "read");

  await message(page, "off 🚀we go", "More emoji");
  await page.getByLabel("Search emoji").fill("thumbs");
  await button(page, "thumbs down").waitFor();
  for (const key of ["ArrowDown", "ArrowRight", "ArrowLeft", "Enter"]) await page.keyboard.press(key);
  await button(bob.page, "👍 1: ann").waitFor();
});

test("selected messages are copied, forwarded in their order and deleted", async () => {
  const { page } = ann;
  await begin(page, "bob");
  for (const text of ["one", "two", "three"]) await write(page, text);
  await mark(page, "three", "delivered");
  const select = async () => {
    await message(page, "three", "Select");
    await hasFocus(page.getByRole("checkbox", { name: "You: three", checked: true }));
    for (const key of ["ArrowUp", "ArrowUp", "Space"]) await page.keyboard.press(key);
    await page.getByText("2 selected").waitFor();
  };
  await select();
  await accessible(page);
  await expectToast(page, "Copied", () => button(page, "Copy text").click());
  assert.match(await page.evaluate(() => navigator.clipboard.readText()), /^\[.+\] ann: one\n\[.+\] ann: three$/);

  await select();
  await button(page, "Forward").click();
  await page.getByRole("checkbox", { name: "Hikers" }).click();
  await button(page.getByRole("dialog"), "Send").click();
  await until(
    "they arrive",
    () => texts(bob.page),
    (all) => all.slice(-2).join() === "one,three",
  );

  await select();
  await button(page, "Delete").click();
  await button(page.getByRole("dialog", { name: "Delete 2 messages?" }), "Delete for me").click();
  await shown(page, ["two"]);
});

test("a group's picture is uploaded, and its gallery lists its files by kind", async () => {
  await open(ann.page, "Hikers");
  await attach(ann.page, [await photo(ann.page, 120, 80), { name: "route.txt", mimeType: "text/plain", buffer: Buffer.from("north") }]);
  await setPicture(ann.page);
  await loaded(row(bob.page, "Hikers").locator("img.face"), 1);
  await bubble(bob.page, "route.txt").waitFor();

  await details(bob.page, "Media and files");
  const gallery = bob.page.getByRole("dialog", { name: "Media and files" });
  await loaded(gallery.locator("img:not(.blurred)"), 1);
  await accessible(bob.page);
  await button(gallery, "View photo").click();
  await bob.page.getByRole("dialog", { name: "Photos and videos" }).waitFor();
  await bob.page.keyboard.press("Escape");
  await button(gallery, "Documents").click();
  await gallery.getByRole("link", { name: "Download route.txt" }).click({ trial: true });
  await button(gallery, "Close").click();
});

test("clearing a chat empties it for this user only", async () => {
  await details(bob.page, "Clear chat");
  await button(bob.page.getByRole("dialog", { name: "Clear this chat?" }), "Clear chat").click();
  await bob.page.getByRole("heading", { name: "No messages yet" }).waitFor();
  await write(ann.page, "a fresh start");
  await shown(bob.page, ["a fresh start"]);
  await bubble(ann.page, "Plan for").waitFor();
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});

test("an encrypted group keeps its picture, and its gallery scrolls on", longOnly, async () => {
  await makeGroup(ann.page, "Secret", "bob");
  await setPicture(ann.page);
  await ann.page.getByRole("dialog").waitFor({ state: "detached" });
  await encrypt(ann.page);
  await open(bob.page, "Secret");
  await write(ann.page, "hello");
  await bubble(bob.page, "hello").waitFor();
  const lake = await photo(ann.page, 60, 40);
  for (let i = 0; i < 3; i++) await attach(ann.page, Array(9).fill(lake));
  await until(
    "they arrive",
    () => bob.page.locator(".picture").count(),
    (n) => n === 27,
  );
  await bob.page.reload();
  await loaded(row(bob.page, "Secret").locator("img.face"), 1);

  await details(bob.page, "Media and files");
  const gallery = bob.page.getByRole("dialog", { name: "Media and files" });
  await loaded(gallery.locator("img:not(.blurred)"), 24);
  await gallery.getByRole("status").scrollIntoViewIfNeeded();
  await loaded(gallery.locator("img:not(.blurred)"), 27);
  await button(gallery, "Close").click();
});

test("a long chat stays empty after it was cleared, and shows new messages", longOnly, async () => {
  await sendAll(
    ann,
    "bob",
    Array.from({ length: 3000 }, (_, i) => `line ${i}`),
  );
  await row(bob.page, "ann").getByText("line 2999").waitFor();
  await open(bob.page, "ann");
  await details(bob.page, "Clear chat");
  await button(bob.page.getByRole("dialog"), "Clear chat").click();
  await bob.page.getByText("Chat cleared").waitFor();
  await shown(bob.page, []);
  await bob.page.reload();
  await online(bob.page);
  await bob.page.getByRole("heading", { name: "No messages yet" }).waitFor();
  await bob.page.locator(".messages > .loading").waitFor({ state: "detached" });
  await open(ann.page, "bob");
  await write(ann.page, "after all that");
  await shown(bob.page, ["after all that"]);
});
