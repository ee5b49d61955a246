// A long history: 500 messages, or 100,000 with PARLEY_SEARCH=1. What is on
// the screen stays where it is, few messages are in the page, and memory stays flat.
import assert from "node:assert/strict";
import { begin, bubble, launch, logIn, open, searching, write } from "./browser.mjs";
import { sendAll } from "./fill.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { late, timeout, until } from "./wait.mjs";

const count = searching ? 100_000 : 500;
const nodesMost = 300;

const words = "so it was that on a day in the spring of the year nobody came and everybody knew why the long road was empty".split(" ");
const text = (n) => `${n}: ${words.slice(n % 7, (n % 7) + 1 + (n * 7) % 16).join(" ")}${n % 97 === 0 ? "\nand\nmore\nlines" : ""}`;

let server, browser, ann, bob;

before(async () => {
  server = await startServer();
  browser = await launch();
  bob = await logIn(browser, server, "bob");
  ann = await logIn(browser, server, "ann");
  await begin(ann.page, "bob");
  await sendAll(bob, "ann", Array.from({ length: count }, (_, i) => text(i + 1)));
}, { timeout: timeout(300_000) });

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** turn scrolls up and waits for a frame, so that steps cannot pile up on a slow machine. */
async function turn(page, pixels) {
  await page.mouse.wheel(0, -pixels);
  await frame(page);
}

const frame = (page) => page.evaluate(() => new Promise((done) => { requestAnimationFrame(done); }));

const first = (page) => page.locator("[data-seq]").first().getAttribute("data-seq").then(Number);

/** watched counts, at every frame, what moves on the screen without being scrolled. */
const watch = (page) => page.evaluate(() => {
  const box = document.querySelector(".messages");
  const w = (window.watched = { nodes: 0, jumps: [], long: [] });
  new PerformanceObserver((l) => l.getEntries().forEach((e) => w.long.push(Math.round(e.duration)))).observe({ type: "longtask" });
  let before = null; // the message in the middle of the screen, and where it stood
  const sample = () => {
    w.nodes = Math.max(w.nodes, document.querySelectorAll("[data-seq]").length);
    const e = before && document.querySelector(`[data-key="${before.key}"]`);
    if (e) {
      const moved = e.getBoundingClientRect().top - before.top;
      if (Math.abs(moved) > 2 * window.wheel + 2) w.jumps.push([before.key, Math.round(moved)]);
    }
    const r = box.getBoundingClientRect();
    const at = document.elementFromPoint(r.x + r.width / 2, r.y + r.height / 2)?.closest("[data-key]");
    before = at && { key: at.dataset.key, top: at.getBoundingClientRect().top };
    requestAnimationFrame(sample);
  };
  sample();
});

/** longest are the tasks of the thread that draws the page, by the processor time that
 * they took: on a busy machine the clock says how busy it is. */
function longest(trace) {
  const { traceEvents } = JSON.parse(trace.toString());
  const mains = new Set(traceEvents.filter((e) => e.name === "thread_name" && e.args.name === "CrRendererMain").map((e) => `${e.pid} ${e.tid}`));
  const tasks = traceEvents.filter((e) => e.name === "RunTask" && mains.has(`${e.pid} ${e.tid}`));
  assert.ok(tasks.length > 1000, "the trace has the tasks");
  const begin = Math.min(...tasks.map((e) => e.ts)) + 1e6; // to begin to trace is a task as well
  return tasks.filter((e) => e.ts > begin).map((e) => (e.tdur ?? 0) / 1000).sort((a, b) => b - a);
}

test("scrolling through it keeps its place, few nodes, short tasks and a flat heap", async () => {
  const { page } = ann;
  await page.reload();
  await page.locator(".bubble").first().waitFor(); // it opens where she has read to
  // If the sync brings more after the key was pressed, the view stops at those.
  await until("at the end", () => page.locator(".messages").press("End").then(() => bubble(page, `${count}:`).count()), Boolean);
  const session = await page.context().newCDPSession(page);
  await session.send("HeapProfiler.enable");
  const heap = async () => {
    await session.send("HeapProfiler.collectGarbage");
    return page.evaluate(() => performance.memory.usedJSHeapSize / 1e6);
  };
  const step = 300;
  await page.evaluate((s) => { window.wheel = s; }, step);
  await watch(page);
  await page.mouse.move(800, 400);
  const heaps = [await heap()];
  /** up scrolls to a sequence; to look at the heap is work for the page as well. */
  const up = async (goal, looking) => {
    let last, since;
    for (let i = 1; ; i++) {
      await turn(page, step);
      if (i % (searching ? 100 : 15) !== 0) continue;
      if (looking) heaps.push(await heap());
      const at = await first(page);
      if (at <= goal) return;
      if (at !== last) [last, since] = [at, Date.now()];
      assert.ok(Date.now() - since < late, `scrolling is stuck at ${at}`);
    }
  };
  const goal = count - (searching ? 6_000 : 400);
  if (searching) await browser.startTracing(page, { categories: ["disabled-by-default-devtools.timeline", "devtools.timeline"] });
  if (searching) await up(count - 3_000, false);
  const tasks = searching ? longest(await browser.stopTracing()) : [];
  await up(goal, true);
  const reached = await first(page);
  const w = await page.evaluate(() => window.watched);
  console.log(`${count} messages, scrolled to ${reached}: ${w.nodes} nodes at most, long tasks ${JSON.stringify(w.long)}, heap ${heaps.map((h) => h.toFixed(1)).join(" ")} MB`);
  assert.ok(w.nodes <= nodesMost, `${w.nodes} message nodes`);
  assert.deepEqual(w.jumps, [], "what is looked at does not move");
  assert.ok(heaps.at(-1) < heaps[0] + 10, `heap ${heaps}`);
  if (!searching) return;
  console.log(`of processor time the longest tasks of the page's thread took ${tasks.slice(0, 5).map((t) => t.toFixed(0)).join(" ")} ms`);
  assert.ok(tasks[0] <= 50, "no task above 50 ms");
});

test("all of it, to the first message: few nodes and a flat heap", async () => {
  const { page } = ann;
  const step = 2_500;
  await page.evaluate((s) => { window.wheel = s; window.watched.nodes = 0; }, step);
  const session = await page.context().newCDPSession(page);
  const heaps = [];
  const began = Date.now();
  for (let i = 0; ; i++) {
    await turn(page, step);
    if (i % 50 !== 0) continue;
    const at = await first(page);
    if (i % 500 === 0 || at === 1) {
      await session.send("HeapProfiler.collectGarbage");
      heaps.push(await page.evaluate(() => performance.memory.usedJSHeapSize / 1e6));
    }
    if (at === 1) break;
  }
  const { nodes } = await page.evaluate(() => window.watched);
  console.log(`${count} messages, to the first in ${Math.round((Date.now() - began) / 1000)} s: ${nodes} nodes at most, heap ${heaps.map((h) => h.toFixed(1)).join(" ")} MB`);
  assert.ok(nodes <= nodesMost, `${nodes} message nodes`);
  assert.ok(Math.max(...heaps) < heaps[0] + 10, `heap ${heaps}`);
});

test("the button goes to the newest, and the reader's own message too", async () => {
  const { page } = ann;
  await page.getByRole("button", { name: /^Jump to latest message/ }).click();
  await bubble(page, `${count}:`).waitFor();
  await until("it is at the end", () => page.evaluate(() => { const b = document.querySelector(".messages"); return b.scrollHeight - b.scrollTop - b.clientHeight; }), (d) => d < 40);
  await write(page, "all read");
  await open(bob.page, "ann");
  await bubble(bob.page, "all read").waitFor();
});

test("a message that comes while one reads old ones does not move them", async () => {
  const { page } = ann;
  const { key, top } = await page.evaluate(async () => {
    await new Promise((done) => { requestAnimationFrame(done); }); // the page has seen its last scroll event
    const box = document.querySelector(".messages");
    box.scrollTop = 0; // at the top of what is loaded, so older pages arrive too, at any machine speed
    box.dispatchEvent(new Event("scroll"));
    const row = box.querySelectorAll("[data-seq]")[2];
    return { key: row.dataset.key, top: row.getBoundingClientRect().top };
  });
  await write(bob.page, "news from bob");
  await page.locator(".to-newest .badge", { hasText: "1" }).waitFor();
  await page.waitForFunction(() => document.querySelector(".messages").scrollTop >= 1200);
  await frame(page);
  const moved = await page.locator(`[data-key="${key}"]`).evaluate((row) => row.getBoundingClientRect().top) - top;
  assert.ok(Math.abs(moved) < 2, `it moved by ${moved} pixels`);
});
