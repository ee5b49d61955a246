// The composer by keyboard, mouse and touch; sounds; and a browser that refuses storage. SCREENSHOTS names a directory for pictures.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { begin, bubble, Device, hasFocus, launch, logIn, longOnly, menu, open, row, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const phone = { viewport: { width: 390, height: 700 }, hasTouch: true, isMobile: true, colorScheme: "dark" };
let server, browser, page;

before(async () => {
  [server, browser] = await Promise.all([startServer(), launch()]);
  ({ page } = await logIn(browser, server, "ann", { serviceWorkers: "block" }));
  await begin(page, "bob");
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const input = (on = page) => on.locator("textarea[data-aids]");
const button = (name, on = page) => on.getByRole("button", { name, exact: true });

async function check(on, name) {
  assert.deepEqual(await violations(on), []);
  if (process.env.SCREENSHOTS) await on.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });
}

/** Fills the input. One | is the caret, and two enclose a selection. */
async function fill(marked, on = page) {
  const [head, selected, tail] = marked.split("|");
  await input(on).fill(marked.replaceAll("|", ""));
  await input(on).evaluate(
    (field, range) => field.setSelectionRange(...range),
    [head.length, head.length + (tail === undefined ? 0 : selected.length)],
  );
}

const marked = (on = page) =>
  input(on).evaluate(({ value, selectionStart: from, selectionEnd: to }) =>
    `${value.slice(0, from)}|${value.slice(from, to)}|${value.slice(to)}`.replace("||", "|"),
  );

test("keys format and continue lists", async () => {
  for (const [text, key, expected] of [
    ["a |big |day", "Control+b", "a |*big*| day"],
    ["a *|big|* day", "Control+b", "a |big| day"],
    ["_*b|ig*_", "Control+b", "_b|ig_"],
    ["b|ig", "Control+i", "_b|ig_"],
    ["a |", "Control+b", "a *|*"],
    ["a *|*", "Control+b", "a |"],
    ["*a|*", "Control+b", "*a*|"],
    ["|- a\n\nb|", "Control+i", "|- _a_\n\n_b_|"],
    ["9. a|", "Shift+Enter", "9. a\n10. |"],
    ["- [x] a|b", "Shift+Enter", "- [x] a\n- [ ] |b"],
    ["> a\n> |", "Shift+Enter", "> a\n|"],
    ["```\n- a|", "Shift+Enter", "```\n- a\n|"],
  ]) {
    await fill(text);
    await page.keyboard.press(key);
    assert.equal(await marked(), expected, text);
  }
});

test("the mouse formats, which can be undone, and a colon suggests emoji", longOnly, async () => {
  await fill("a |big| day");
  await button("Bold").waitFor();
  await check(page, "format-desktop");
  await button("Bold").click();
  assert.equal(await input().inputValue(), "a *big* day");
  await page.keyboard.press("Control+z");
  assert.equal(await input().inputValue(), "a big day");
  for (const [text, keys, expected] of [
    ["ok :thumb|", ["Enter"], "ok 👍|"],
    [":thumbs| no", ["ArrowDown", "Tab"], "👎| no"],
    [":thumbsup:|", ["Enter"], "👍|"],
    [":+1|", ["Enter"], "👍|"],
    [":thumb|", ["Escape"], ":thumb|"],
  ]) {
    await fill(text);
    await page.getByRole("option", { name: "thumbs up" }).waitFor();
    for (const key of keys) await page.keyboard.press(key);
    assert.equal(await marked(), expected);
    await page.getByRole("listbox").waitFor({ state: "detached" });
  }
  await write(page, "- [x] boots\n- [ ] map :D");
  await bubble(page, "map :D").getByRole("img", { name: "Not completed" }).waitFor();
});

test("a recording waits while its chat is closed, and plays faster", longOnly, async () => {
  await button("Record a voice message").press("Enter");
  await page
    .getByRole("timer")
    .filter({ hasNotText: /0:0[01]/ })
    .waitFor();
  await hasFocus(button("Send"));
  await check(page, "recording-desktop");
  await page.locator(".messages").press("Escape");
  await page.locator(".recorder").waitFor({ state: "detached" });
  await open(page, "bob");
  await button("Play voice message").waitFor();
  await button("Send").press("Enter");
  await hasFocus(button("Record a voice message"));
  const note = page.locator("li[data-seq] .voice");
  await button("Speed: 1×", note).press("Enter");
  await button("Play voice message", note).click();
  await until(
    "it plays faster",
    () => note.locator("audio").evaluate((audio) => audio.played.length > 0 && audio.playbackRate),
    (rate) => rate === 1.5,
  );
});

test("a note pauses for a recording, and keeps its position while its chat is closed", longOnly, async () => {
  const note = page.locator("li[data-seq] .voice");
  await note.locator("audio").evaluate((audio) => Object.assign(audio, { loop: true }).play());
  await button("Record a voice message").click();
  await button("Play voice message", note).waitFor();
  await button("Discard").click();
  await note.getByRole("slider").fill("1");
  await page.locator(".messages").press("Escape");
  await note.waitFor({ state: "detached" });
  await open(page, "bob");
  assert.equal(await note.getByRole("slider").inputValue(), "1");
  await note.locator("audio").evaluate((audio) => void (audio.onplaying = () => (globalThis.startedAt ??= [audio.currentTime])));
  await button("Play voice message", note).click();
  const [start] = await until("it plays", () => page.evaluate(() => globalThis.startedAt), Boolean);
  assert.ok(start > 0.9, `it started at ${start}`);
});

test("a phone number keeps its order in Arabic text", longOnly, async () => {
  for (const number of ["+971 50 123 4567", "+1 (555) 123-4567", "050 123 4567"]) {
    await write(page, `اتصل ${number}`);
    assert.equal(await bubble(page, number).locator(".body > bdi[dir=ltr]").textContent(), number);
  }
});

test("a phone has one menu beside a wide input, and all of it works by touch", longOnly, async () => {
  const { page: on } = await logIn(browser, server, "bob", phone);
  await begin(on, "ann");
  assert.ok((await input(on).boundingBox()).width > 270);
  await button("Insert", on).tap();
  assert.deepEqual(await on.getByRole("menuitem").allTextContents(), ["Insert emoji", "Attach files", "Create a poll"]);
  await check(on, "menu-phone");
  await Promise.all([on.waitForEvent("filechooser"), on.getByRole("menuitem", { name: "Attach files" }).tap()]);
  await fill("|a|", on);
  await button("Italic", on).tap();
  assert.equal(await marked(on), "|_a_|");
  await check(on, "format-phone");
  await fill("- a|", on);
  await on.keyboard.type("\n:thumb");
  await on.getByRole("listbox").waitFor();
  await check(on, "emoji-phone");
  await on.getByRole("option", { name: "thumbs up" }).tap();
  assert.equal(await marked(on), "- a\n- 👍|");
  await button("Send", on).tap();
  await button("Record a voice message", on).tap();
  await on
    .getByRole("timer")
    .filter({ hasNotText: /0:0[01]/ })
    .waitFor();
  await check(on, "recording-phone");
  await button("Stop", on).tap();
  await button("Speed: 1×", on.locator(".recorder")).tap();
  await check(on, "recorded-phone");
  await button("Discard", on).tap();
  await input(on).waitFor();
});

test("a message in another chat plays a tone, unless that is turned off", longOnly, async () => {
  await page.evaluate(() => {
    globalThis.tones = 0;
    OscillatorNode.prototype.start = () => globalThis.tones++;
  });
  const { page: eve } = await logIn(browser, server, "eve");
  await begin(eve, "ann");
  async function tonesAfter(text) {
    // The page's timers fire in order, so this one follows the tone's.
    const settled = async () => {
      await new Promise((resolve) => setTimeout(resolve, 200));
      return !(await navigator.locks.query()).held.some(({ name }) => name.startsWith("parley-tone"));
    };
    await until("silence", () => page.evaluate(settled), Boolean);
    await write(eve, text);
    await row(page, "eve").filter({ hasText: text }).waitFor();
    await until("silence", () => page.evaluate(settled), Boolean);
    return page.evaluate(() => globalThis.tones);
  }
  assert.equal(await tonesAfter("elsewhere"), 1);
  await open(page, "eve");
  assert.equal(await tonesAfter("in view"), 1);
  await open(page, "bob");
  await menu(page, "Notifications");
  await page.getByRole("switch", { name: "Play a tone", checked: true }).click();
  assert.equal(await tonesAfter("turned off"), 1);
});

for (const [what, options] of Object.entries({ storage: {}, databases: longOnly })) {
  test(`a browser that refuses all ${what} sends messages, and says what it cannot keep`, options, async () => {
    const device = new Device(await browser.newContext({ serviceWorkers: "block" }), server);
    await device.context.addInitScript((what) => {
      const refuse = () => {
        throw new DOMException("denied", "SecurityError");
      };
      IDBFactory.prototype.open = refuse;
      if (what === "databases") return;
      for (const name of ["localStorage", "sessionStorage", "caches"]) Object.defineProperty(globalThis, name, { get: refuse });
      for (const name of ["request", "query"]) LockManager.prototype[name] = async () => refuse();
    }, what);
    const on = await device.tab();
    await on.getByLabel("Name", { exact: true }).fill(what);
    await button("Log in", on).click();
    await on.getByRole("alert").getByText("doesn’t let the page store data").waitFor();
    await begin(on, "ann");
    await write(on, "hello");
    await row(page, what).filter({ hasText: "hello" }).waitFor();
    assert.deepEqual(device.errors, []);
  });
}
