// People who write into one group at once, while the server is killed under them: in the
// end all screens show the same. Two in the short form, four with LONG=1.
import assert from "node:assert/strict";
import { installed, launch, logIn, long, mark, menu, open, reconnect, row, texts, title, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { strictTest } from "./strict.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const names = long ? ["ann", "bob", "cem", "dora"] : ["ann", "bob"];
const rounds = long ? 6 : 3, kills = new Set([1, 3]);

let server, browser, people;

before(async () => {
  server = await startServer();
  browser = await launch();
  people = [];
  for (const n of names) people.push(await logIn(browser, server, n));
  const { page } = people[0];
  await menu(page, "New group");
  await page.getByLabel("Group name").fill("All of us");
  for (const n of names.slice(1)) {
    await page.getByLabel("Add people by name").fill(n);
    await page.getByLabel("Add people by name").press("Enter");
  }
  await page.getByRole("button", { name: "Create group" }).click();
  await title(page, "All of us");
  for (const p of people.slice(1)) await open(p.page, "All of us");
  for (const p of people) await installed(p.page);
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** Scrolls to the end, because a list stops at the first message that it missed during an outage. */
async function readAll({ page, user }, count) {
  const look = async () => {
    await page.locator(".messages").press("End");
    return { stored: await page.locator("li[data-seq] .bubble").count(), badges: await row(page, "All of us").locator(".badge").count() };
  };
  await until(`${user} has read all`, look, ({ stored, badges }) => stored >= count && badges === 0);
}

test(`${names.length} write at once, the server is killed, and all agree`, async () => {
  strictTest();
  const sent = new Map(names.map((n) => [n, []]));
  for (let round = 0; round < rounds; round++) {
    const writing = people.map(async (p) => {
      for (let i = 0; i < 3; i++) {
        const text = `${p.user} ${round}.${i}`;
        sent.get(p.user).push(text);
        await write(p.page, text);
      }
    });
    if (kills.has(round)) await server.kill();
    await Promise.all(writing);
    if (kills.has(round)) await server.start();
  }
  const count = names.length * rounds * 3;
  const screens = [];
  for (const p of people) await reconnect(p.page);
  for (const p of people) await readAll(p, count);
  for (const p of people) {
    await mark(p.page, sent.get(p.user).at(-1), "read");
    screens.push(await texts(p.page));
  }
  for (const s of screens) assert.deepEqual(s, screens[0], "the same on every screen");
  assert.equal(new Set(screens[0]).size, count, "nothing twice");
  for (const [name, all] of sent) assert.deepEqual(screens[0].filter((t) => t.startsWith(`${name} `)), all, `${name}'s in order`);
  for (const p of people) assert.deepEqual(p.errors, []);
});
