// What the user types survives other tabs and reloads, and reads as they wrote it.
import assert from "node:assert/strict";
import { bubble, hasFocus, launch, logIn, menu, message, open, photo, row, write } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, admin, ann, one, two;

before(async () => {
  [server, browser] = await Promise.all([startServer(), launch()]);
  admin = await backendOf(server);
  const names = { ann: "ann", maya: "Maya Chen", ali: "علي" };
  await admin("POST /users", { users: Object.entries(names).map(([user, name]) => ({ user, name })) });
  ann = await logIn(browser, server, "ann");
  [one, two] = [ann.page, await ann.sameUserTab()];
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const input = (page, label = "Message") => page.getByRole("textbox", { name: label, exact: true });
const holds = (field, text) =>
  until(
    `the input holds "${text}"`,
    () => field.inputValue(),
    (value) => value === text,
  );
const stored = (page) =>
  page.evaluate(() => Object.entries(localStorage).flatMap(([key, value]) => (key.includes(".begun.") ? value : [])));
const storedInTab = (page) => page.evaluate(() => Object.keys(sessionStorage).filter((key) => key.includes(".begun.")));
const isStored = (page, text) =>
  until(
    `"${text}" is stored`,
    () => stored(page),
    (all) => all.includes(text),
  );

/** Creates a group, and opens it in some tabs. */
async function group(title, ...tabs) {
  const { id } = await admin("POST /conversations", { as: "maya", kind: "group", title, members: ["ann", "ali"] });
  for (const tab of tabs) await open(tab, title);
  return (text, more) => admin(`POST /conversations/${id}/send`, { from: "maya", text, ...more });
}

test("a text survives another tab's message and a reload, and is offered once its tab has closed", async () => {
  const third = await ann.sameUserTab();
  await group("Kept", two, third);
  await input(third).fill("A long thought");
  await isStored(two, "A long thought");
  await write(two, "ok");
  await bubble(third, "ok").waitFor();
  await third.reload();
  await holds(input(third), "A long thought");
  await third.close();
  await two.reload();
  await holds(input(two), "A long thought");
});

test("two tabs keep different texts", async () => {
  await group("Both", one, two);
  await input(one).fill("First");
  await isStored(two, "First");
  await input(two).fill("Second");
  await Promise.all([one.reload(), two.reload()]);
  await Promise.all([holds(input(one), "First"), holds(input(two), "Second")]);
});

for (const [how, steps] of Object.entries({ replaced: ["ok"], emptied: ["", "ok"] })) {
  test(`a text stays in its tab when another tab has ${how} it`, async () => {
    await group(how, one);
    await input(one).fill(`Not ${how}`);
    await isStored(two, `Not ${how}`);
    await open(two, how);
    await holds(input(two), `Not ${how}`);
    for (const text of steps) await input(two).fill(text);
    await two.keyboard.press("Enter");
    await bubble(one, "ok").waitFor();
    await one.reload();
    await holds(input(one), `Not ${how}`);
  });
}

for (const [sender, ending] of [
  ["its own tab", ""],
  ["another tab", ""],
  ["another tab", " and more"],
]) {
  test(`a text${ending} that ${sender} sends leaves every input`, async () => {
    const title = `Sent by ${sender}${ending}.`;
    await group(title, one);
    await input(one).fill("Hello ");
    await isStored(two, "Hello ");
    await open(two, title);
    await holds(input(two), "Hello ");
    if (ending) await input(two).fill(`Hello ${ending}`);
    await input(sender === "its own tab" ? one : two).press("Enter");
    await Promise.all([holds(input(one), ""), holds(input(two), "")]);
  });
}

test("a late storage event from another tab does not erase typed text", async () => {
  const busy = await ann.sameUserTab();
  await busy.addInitScript(() => {
    addEventListener("storage", (event) => {
      if (!globalThis.delayed || !event.key?.includes(".begun.")) return;
      event.stopImmediatePropagation();
      globalThis.delayed.push({ key: event.key, oldValue: event.oldValue, newValue: event.newValue });
    });
  });
  await busy.reload();
  await group("Late", two, busy);
  await busy.evaluate(() => (globalThis.delayed = []));
  await write(two, "Sent first");
  await until(
    "the sent text leaves the storage",
    () => busy.evaluate(() => globalThis.delayed),
    (events) => events.some(({ newValue }) => newValue === null),
  );
  await input(busy).fill("Typed second");
  await busy.evaluate(() => {
    const events = globalThis.delayed;
    globalThis.delayed = null;
    for (const event of events) dispatchEvent(new StorageEvent("storage", event));
  });
  await input(busy).pressSequentially("!");
  assert.equal(await input(busy).inputValue(), "Typed second!");
  await input(busy).press("Enter");
  await bubble(two, "Typed second!").waitFor();
  await busy.close();
});

test("a thread's input follows the same rules", async () => {
  const say = await group("Thread", one, two);
  await say("The root");
  const reply = (page) => input(page, "Reply in thread");
  for (const tab of [one, two]) await message(tab, "The root", "Reply in thread");
  await reply(one).fill("My reply");
  await isStored(two, "My reply");
  await reply(two).fill("ok");
  await two.keyboard.press("Enter");
  await bubble(one, "ok").waitFor();
  await one.reload();
  await holds(reply(one), "My reply");
  await two.reload();
  await holds(reply(two), "My reply");
  await reply(two).press("Enter");
  await holds(reply(one), "");
});

test("an edit continues after a reload, and a cancelled one does not", async () => {
  await group("Edit", one);
  await write(one, "See you at six");
  await message(one, "See you at six", "Edit");
  await hasFocus(input(one, "Edit message"));
  await input(one, "Edit message").fill("See you at seven");
  await one.reload();
  await holds(input(one, "Edit message"), "See you at seven");
  await input(one, "Edit message").press("Escape");
  await one.reload();
  await message(one, "See you at six", "Edit");
  await holds(input(one, "Edit message"), "See you at six");
});

test("an edit continues after a visit to another chat, unless nothing was typed", async () => {
  await group("Elsewhere");
  await group("Visit", one);
  const visit = async () => {
    await open(one, "Elsewhere");
    await holds(input(one), "");
    await open(one, "Visit");
  };
  await write(one, "Bring tea");
  await message(one, "Bring tea", "Edit");
  await holds(input(one, "Edit message"), "Bring tea");
  await visit();
  await holds(input(one), "");
  await message(one, "Bring tea", "Edit");
  await input(one, "Edit message").fill("Bring coffee");
  await visit();
  await holds(input(one, "Edit message"), "Bring coffee");
  await input(one, "Edit message").press("Enter");
  await bubble(one, "Bring coffee").waitFor();
});

test("a caption that is sent after the browser has brought the page back leaves the input", async () => {
  await group("Back", one);
  const lake = await photo(one, 40, 40);
  await one.locator(".composer input[type=file]").first().setInputFiles(lake);
  await input(one, "Caption").fill("The shore");
  await until(
    "the caption is stored",
    () => one.evaluate(() => dispatchEvent(new Event("pagehide"))).then(() => stored(one)),
    (all) => all.includes("The shore"),
  );
  await one.getByRole("dialog").getByRole("button", { name: "Send", exact: true }).click();
  await bubble(one, "The shore").waitFor();
  await holds(input(one), "");
});

test("a caption returns to the input after a reload, and leaves other tabs when it is sent", async () => {
  await group("Caption", one);
  const lake = await photo(one, 40, 40);
  const attach = () => one.locator(".composer input[type=file]").first().setInputFiles(lake);
  await attach();
  await input(one, "Caption").fill("The lake");
  await one.reload();
  await holds(input(one), "The lake");
  await open(two, "Caption");
  await holds(input(two), "The lake");
  await attach();
  await one.getByRole("dialog").getByRole("button", { name: "Send", exact: true }).click();
  await holds(input(two), "");
});

/** Reports in which direction two words of an element follow each other on the screen. */
const order = (element, words) =>
  element.evaluate((root, words) => {
    const [first, second] = words.map((word) => {
      const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
      while (texts.nextNode() && !texts.currentNode.data.includes(word));
      const range = document.createRange();
      const at = texts.currentNode.data.indexOf(word);
      range.setStart(texts.currentNode, at);
      range.setEnd(texts.currentNode, at + word.length);
      return range.getBoundingClientRect().x;
    });
    return first < second ? "ltr" : "rtl";
  }, words);

const [hebrew, english] = [
  ["ראית", "Excel"],
  ["see", "שלום"],
];
const sentences = [
  ["a mention", "@ann ראית את Excel היום?", ["ann"], hebrew, "rtl"],
  ["a mention of two words", "@Maya Chen ראית את Excel?", ["maya"], hebrew, "rtl"],
  ["a name that is no mention", "@zoe ראית את Excel היום?", [], hebrew, "rtl"],
  ["a full name that is no mention", "@Carol Jones ראית את Excel היום?", [], hebrew, "rtl"],
  ["a name before a capitalised word", "@Carol Do see שלום there", [], english, "ltr"],
  ["a link", "a.com ראית את Excel היום?", [], hebrew, "rtl"],
  ["code", "`ls` ראית את Excel היום?", [], hebrew, "rtl"],
  ["an Arabic name", "@علي see שלום there", ["ali"], english, "ltr"],
];
for (const [n, [start, text, mentions, words, want]] of sentences.entries()) {
  test(`${start} at the start does not decide the direction`, async () => {
    const title = `Direction ${n}`;
    const say = await group(title, one);
    await say(text, { from: "ali", mentions });
    const got = { message: await order(bubble(one, words[1]).locator(".body"), words) };
    got.preview = await order(row(one, title).locator(".preview", { hasText: words[1] }), words);
    await message(one, words[1], "Reply");
    got.quote = await order(one.locator(".composer .quote"), words);
    await input(one).fill(text);
    got.input = await input(one).evaluate((e) => getComputedStyle(e).direction);
    await input(one).fill("");
    await one.getByLabel("Search conversations").fill(words[1]);
    got.result = await order(one.locator(".hit", { hasText: title }).locator(".excerpt"), words);
    await one.getByRole("button", { name: "Clear search" }).click();
    assert.deepEqual(got, { message: want, preview: want, quote: want, input: want, result: want });
  });
}

test("an @ stays at the start of a name that is no mention", async () => {
  const say = await group("At sign", one);
  await say("@ui مرحبا، كيف حالك؟", { from: "ali" });
  const shown = [bubble(one, "مرحبا").locator(".body"), row(one, "At sign").locator(".preview", { hasText: "مرحبا" })];
  for (const element of shown) assert.equal(await order(element, ["@", "ui"]), "ltr");
});

test("logging out removes the texts of all tabs", async () => {
  await group("Leaving", one, two);
  await input(one).fill("Mine");
  await isStored(two, "Mine");
  await input(two).fill("Also mine");
  await isStored(one, "Also mine");
  await group("Editing", one, two);
  await write(one, "A secret");
  for (const tab of [one, two]) {
    await message(tab, "A secret", "Edit");
    await input(tab, "Edit message").fill("Another secret");
  }
  await menu(one, "Log out");
  await one.getByRole("dialog").getByRole("button", { name: "Log out" }).click();
  await one.getByLabel("Name", { exact: true }).waitFor();
  assert.deepEqual(await stored(one), []);
  assert.deepEqual(await storedInTab(one), []);
  await until(
    "the other tab has removed its edit",
    () => storedInTab(two),
    (keys) => keys.length === 0,
  );
  assert.deepEqual(ann.errors, []);
});
