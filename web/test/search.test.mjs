// Search, voice messages and forwarded photos, in a plain and in an encrypted chat.
import assert from "node:assert/strict";
import { begin, bubble, encrypt, launch, logIn, makeGroup, mark, message, open, photo, title, write } from "./browser.mjs";
import { accessible, attach, choose, details, dialog } from "./keys.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob;
/** The WebSocket frames that Bob has sent, and the number of Ann's uploads. */
const frames = [];
let uploads = 0;

const chats = [
  { kind: "plain", annSees: "Open", bobSees: "Open" },
  { kind: "encrypted", annSees: "bob", bobSees: "ann" },
];

before(async () => {
  server = await startServer();
  browser = await launch();
  const recording = {
    async newContext(options) {
      const context = await browser.newContext(options);
      context.on("page", (page) =>
        page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => frames.push(payload.toString()))),
      );
      return context;
    },
  };
  [bob, ann] = [await logIn(recording, server, "bob"), await logIn(browser, server, "ann")];
  ann.page.on("request", (request) => {
    if (request.method() === "PUT") uploads++;
  });
  await makeGroup(ann.page, "Open", "bob");
  await begin(ann.page, "bob");
  await details(ann.page);
  await encrypt(ann.page);
  await ann.page.getByText("You turned on end-to-end encryption").first().waitFor();
  await ann.page.keyboard.press("Escape");
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const field = (page) => page.getByLabel("Search conversations");
const hits = (page) => page.getByRole("region", { name: "Search results" }).locator(".hit");
const found = (page, want) =>
  until(
    "the results",
    () => hits(page).locator("mark").allTextContents(),
    (got) => got.join() === want.join(),
  );
const loaded = (picture) =>
  picture
    .locator("img:not(.blurred)")
    .evaluate((i) => (i.complete ? i.naturalWidth : 0))
    .catch(() => 0);

for (const { kind, annSees, bobSees } of chats) {
  test(`${kind}: a chat is searched whatever the case and accents, and a result opens in its context`, async () => {
    await open(ann.page, annSees);
    await write(ann.page, `Meet at the Café <b>${kind}</b>, バッタと鈴虫`);
    for (let i = 0; i < 2; i++) await write(ann.page, `${kind} ${i}${"\nline".repeat(40)}`);
    await open(bob.page, bobSees);
    await bubble(bob.page, `${kind} 1`).waitFor();

    frames.length = 0;
    await bob.page.getByRole("button", { name: "Search this chat" }).click();
    await field(bob.page).fill("CAFE 鈴虫");
    await found(bob.page, ["Café", "鈴虫"]);
    assert.match(await hits(bob.page).textContent(), new RegExp(`<b>${kind}</b>`));
    if (kind === "plain") assert.ok(frames.some((frame) => frame.includes("鈴虫")));

    await hits(bob.page).click();
    const marks = bubble(bob.page, "Meet at").locator("mark");
    await until(
      "the matches",
      () => marks.allTextContents(),
      (got) => got.join() === "Café,鈴虫",
    );
    await until(
      "the message is in sight",
      () => marks.first().evaluate((e) => e.getBoundingClientRect().top),
      (top) => top > 60 && top < 740,
    );
    await bob.page.getByRole("button", { name: "Clear search" }).click();
    await marks.first().waitFor({ state: "detached" });
  });

  test(`${kind}: a voice message is recorded and played`, async () => {
    await ann.page.getByRole("button", { name: "Record a voice message" }).click();
    const recorder = ann.page.getByRole("group", { name: "Voice message" });
    await recorder
      .getByRole("timer")
      .filter({ hasNotText: /0:0[01]/ })
      .waitFor();
    if (kind === "plain") {
      await recorder.getByRole("button", { name: "Stop" }).click();
      await recorder.getByRole("button", { name: "Play voice message" }).waitFor();
    }
    await recorder.getByRole("button", { name: "Send" }).click();
    const note = bob.page.locator(".bubble .voice");
    await note.waitFor();
    assert.equal(await note.locator(".waveform i").count(), 48);
    assert.doesNotMatch(await note.locator("small").textContent(), /0:0[01]/);
    await note.getByRole("button", { name: "Play voice message" }).click();
    await until(
      "it plays",
      () => note.locator("audio").evaluate((audio) => (audio.played.length > 0 ? audio.played.end(0) : 0)),
      (seconds) => seconds > 0,
    );
  });

  test(`${kind}: a photo is forwarded, and stays when the original is deleted`, async () => {
    await makeGroup(ann.page, `Album ${kind}`);
    await attach(ann.page, await photo(ann.page, 300, 200), `lake for ${kind}`);
    await mark(ann.page, `lake for ${kind}`, "sent");
    const before = uploads;
    await message(ann.page, `lake for ${kind}`, "Forward");
    await dialog(ann.page, "Forward").getByRole("checkbox", { name: annSees }).click();
    await choose(ann.page, "Forward", "Send");
    const copy = bubble(bob.page, `lake for ${kind}`);
    await copy.getByText("Forwarded").waitFor();
    assert.equal(uploads - before, kind === "plain" ? 0 : 1);

    await message(ann.page, `lake for ${kind}`, "Delete");
    await ann.page.getByRole("button", { name: "Delete for everyone" }).click();
    await bubble(ann.page, "You deleted this message").waitFor();
    await bob.page.reload();
    assert.equal(
      await until(
        "the photo",
        () => loaded(copy.getByRole("button", { name: "View photo" })),
        (width) => width > 0,
      ),
      300,
    );
  });
}

test("all chats are searched, the encrypted one on the device", async () => {
  await field(bob.page).fill("cafe");
  await found(bob.page, ["Café", "Café"]);
  await accessible(bob.page);
  await hits(bob.page).filter({ hasText: "Open" }).click();
  await title(bob.page, "Open");
  await bubble(bob.page, "<b>plain</b>").locator("mark").waitFor();

  await bob.page.getByLabel("Search only on this device").check();
  await field(bob.page).fill("バッタと encrypted");
  await found(bob.page, ["encrypted", "バッタと"]);
  assert.ok(!frames.some((frame) => frame.includes("バッタと")));

  await open(ann.page, "bob");
  await message(ann.page, "Meet at", "Delete");
  await ann.page.getByRole("button", { name: "Delete for everyone" }).click();
  await bob.page.getByText("No results").waitFor();
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});
