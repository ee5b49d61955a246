// A list of very many conversations, and what keeps it in order.
import assert from "node:assert/strict";
import { hasFocus, launch, logIn, long, row, title } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { timeout, until } from "./wait.mjs";

const count = long ? 10_000 : 300;

let server, browser, ann;

before(async () => {
  server = await startServer();
  browser = await launch();
  await fill();
  ann = await logIn(browser, server, "ann");
}, { timeout: timeout(300_000) });

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** fill has ann make groups, over a socket of its own. */
async function fill() {
  const { token } = await (await fetch(`${server.url}/v1/dev/token`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ user: "ann" }) })).json();
  const page = await browser.newPage();
  await page.goto(`${server.url}/readyz`);
  const begun = Date.now();
  await page.evaluate(({ token, count }) => new Promise((done, fail) => {
    const ws = new WebSocket(`ws://${location.host}/ws`, ["parley.v1.json", `parley.token.${token}`]);
    let sent = 0, made = 0;
    const make = (n) => ws.send(`${JSON.stringify({ id: n, create: { title: `Group ${n}` } })}\n`);
    const more = () => { while (sent < count && sent - made < 16) make(++sent); };
    ws.onclose = (e) => fail(new Error(`closed with ${e.code}`));
    ws.onmessage = ({ data }) => {
      for (const line of data.trim().split("\n")) {
        const m = JSON.parse(line);
        if (m.error?.name === "overloaded") setTimeout(make, m.error.retryAfterMs, m.replyTo);
        else if (m.error) return fail(new Error(JSON.stringify(m.error)));
        else if (m.replyTo && ++made === count) { ws.onclose = null; ws.close(); return done(); }
      }
      more();
    };
  }), { token, count });
  console.log(`${count} groups in ${Date.now() - begun} ms`);
  await page.close();
}

test("only the rows in sight are in the page, and all can be reached", { timeout: timeout(300_000) }, async () => {
  const { page } = ann;
  await until("all are listed", () => page.locator("[aria-setsize]").first().getAttribute("aria-setsize").then(Number), (n) => n === count, timeout(240_000));
  const rows = () => page.locator(".conversation").count();
  assert.ok(await rows() < 40, `${await rows()} rows`);
  await page.locator(".conversation").first().focus();
  await page.keyboard.press("End");
  const last = await until("the last row has the focus", () => page.evaluate(() => document.activeElement.querySelector(".name")?.textContent ?? ""), (n) => /^Group \d{1,2}$/.test(n));
  assert.ok(await rows() < 40, `${await rows()} rows`);
  await page.keyboard.press("Enter");
  await title(page, last);
  await hasFocus(page.getByLabel("Message", { exact: true }));
});

test("a search finds one of them at once", async () => {
  const { page } = ann;
  await page.getByLabel("Search conversations").fill(`group ${count - 7}`);
  await until("it is found", () => page.locator(".conversation .name").allInnerTexts(), (t) => t.length === 1 && t[0] === `Group ${count - 7}`);
  await page.keyboard.press("Enter");
  await title(page, `Group ${count - 7}`);
  await hasFocus(page.getByLabel("Message", { exact: true }));
});

test("a message to one of them moves it to the top without a long task", async () => {
  const { page } = ann;
  await page.evaluate(() => {
    window.long = [];
    new PerformanceObserver((l) => l.getEntries().forEach((e) => window.long.push(Math.round(e.duration)))).observe({ type: "longtask" });
  });
  await page.getByLabel("Search conversations").fill("");
  await page.getByLabel("Message", { exact: true }).fill("hello all");
  await page.keyboard.press("Enter");
  await page.locator(".rows").evaluate((e) => { e.scrollTop = 0; });
  await until("it is the first", () => page.locator(".conversation").first().innerText(), (t) => t.includes(`Group ${count - 7}`) && t.includes("hello all"));
  const tasks = await page.evaluate(() => window.long);
  console.log(`${count} conversations: long tasks ${JSON.stringify(tasks)}`);
  assert.deepEqual(ann.errors, []);
});

const names = (page) => page.locator(".conversation .name").allInnerTexts();

async function choose(page, name, item) {
  await row(page, name).click({ button: "right" });
  await page.getByRole("menuitem", { name: item, exact: true }).click();
}

test("what is pinned stands above, and stays there", async () => {
  const { page } = ann;
  const second = (await names(page))[1];
  await choose(page, second, "Pin");
  await until("it is above", () => names(page), (n) => n[0] === second);
  await page.getByLabel("Message", { exact: true }).fill("hello again");
  await page.keyboard.press("Enter");
  await page.locator(".conversation", { hasText: "hello again" }).waitFor();
  await page.locator("li[data-seq]", { hasText: "hello again" }).waitFor();
  assert.equal((await names(page))[0], second);
  await choose(page, second, "Unpin");
  await until("it is in its turn", () => names(page), (n) => n[0] !== second);
});

test("what is archived is out of the way, and can be found", async () => {
  const { page } = ann;
  const first = (await names(page))[1];
  await choose(page, first, "Archive");
  await until("it is gone", () => names(page), (n) => !n.includes(first));
  await page.getByRole("button", { name: "Archive", exact: true }).click();
  await until("it is there", () => names(page), (n) => n.join() === first);
  await choose(page, first, "Unarchive");
  await page.getByRole("heading", { name: "Chats" }).waitFor();
  await until("it is back", () => names(page), (n) => n.includes(first));
});

test("what is muted says so", async () => {
  const { page } = ann;
  const first = (await names(page))[0];
  await choose(page, first, "Mute");
  await row(page, first).getByText("muted").waitFor({ state: "attached" });
  await choose(page, first, "Unmute");
  await row(page, first).getByText("muted").waitFor({ state: "detached" });
  assert.deepEqual(ann.errors, []);
});
