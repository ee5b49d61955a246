// Keeps a browser in a busy <Room> and types there. It reports the delay of keys, the heap and the store, and saves screenshots.
// See "A browser in a room" in docs/internals/load-connections.md.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { launch } from "../../../web/test/browser.mjs";
import { createRoom, remarks } from "../../../web/test/room.mjs";
import { startServer } from "../../../web/test/server.mjs";
import { roomFiles } from "./room-site.mjs";
import { at, visit } from "./site.mjs";

const text = (value) => ({ type: "string", default: value });
const { values: flags } = parseArgs({
  options: {
    seconds: text("300"),
    url: text(""),
    token: text(""),
    room: text("final"),
    port: text("0"),
    shots: text(at("../../../web/screenshots")),
  },
});
const seconds = Number(flags.seconds);
assert.ok(seconds >= 10, `--seconds must be at least 10, not ${flags.seconds}`);
assert.equal(!flags.url, !flags.token, "--url and --token must be set together");

const rate = 20;
const samples = 10;

/** Sends each message from another follower, until the signal is aborted. */
async function chatter(room, signal) {
  const start = performance.now();
  for (let n = 0; !signal.aborted; n++) {
    await room.say([remarks[n % remarks.length]]);
    await sleep(Math.max(start + (n * 1000) / rate - performance.now(), 0));
  }
}

/** Runs in the page: records the time from each key until the next frame has been drawn. */
function timeKeys() {
  globalThis.delays = [];
  const drawn = (key) => globalThis.delays.push(performance.now() - key.timeStamp);
  addEventListener("keydown", (key) => requestAnimationFrame(() => setTimeout(drawn, 0, key)));
}

/** Runs in the page: counts the records of all databases. */
async function countRecords() {
  const result = (request) => new Promise((resolve) => request.addEventListener("success", () => resolve(request.result)));
  let records = 0;
  for (const { name } of await indexedDB.databases()) {
    const db = await result(indexedDB.open(name));
    for (const store of db.objectStoreNames) records += await result(db.transaction(store).objectStore(store).count());
    db.close();
  }
  return records;
}

async function measure(page) {
  const input = page.getByLabel("Message", { exact: true });
  const devtools = await page.context().newCDPSession(page);
  await page.evaluate(timeKeys);
  await input.focus();
  const start = performance.now();
  const rows = [];
  for (let i = 1; i <= samples; i++) {
    do {
      await input.fill("");
      await page.keyboard.type("What a game", { delay: 100 });
    } while (performance.now() < start + (i * seconds * 1000) / samples);
    await page.keyboard.press("Enter");
    await sleep(200);
    await devtools.send("HeapProfiler.collectGarbage");
    rows.push({
      seconds: Math.round((performance.now() - start) / 1000),
      newest: await page.evaluate(() => Number([...document.querySelectorAll("[data-seq]")].at(-1).dataset.seq)),
      heapKiB: Math.round((await devtools.send("Runtime.getHeapUsage")).usedSize / 1024),
      nodes: (await devtools.send("Memory.getDOMCounters")).nodes,
      records: await page.evaluate(countRecords),
    });
  }
  console.table(rows);
  const delays = (await page.evaluate(() => globalThis.delays)).sort((a, b) => a - b);
  const [p50, p99, max] = [0.5, 0.99, 1].map((q) => Math.round(delays[Math.ceil(q * delays.length) - 1]));
  console.log(`${delays.length} keys; from key to frame: p50 ${p50} ms, p99 ${p99} ms, max ${max} ms`);
  return rows;
}

async function screenshots(page) {
  await page.locator(".parley").screenshot({ path: `${flags.shots}/busy-room.png` });
  await page.locator(".messages").hover();
  await page.mouse.wheel(0, -600);
  await sleep(3000);
  await page.locator(".parley").screenshot({ path: `${flags.shots}/busy-room-scrolled.png` });
}

/** Compares the least of the last three samples with that of the three before. The caches are full after 2,000 senders. */
function checkGrowth(rows) {
  assert.ok(rows.at(-1).newest > rows.at(-2).newest, "the room has stopped following new messages");
  if (rows[4].newest - rows[0].newest < 2_000) return console.log("too few messages to check for growth");
  for (const name of ["heapKiB", "nodes", "records"]) {
    const [earlier, later] = [rows.slice(4, 7), rows.slice(7)].map((part) => Math.min(...part.map((row) => row[name])));
    assert.ok(later <= earlier * (name === "heapKiB" ? 1.1 : 1.25), `${name} grew from ${earlier} to ${later}`);
  }
}

let files;
const site = createServer(({ url }, response) => {
  const type = { js: "text/javascript", css: "text/css" }[url.split(".").pop()] ?? "text/html";
  response.writeHead(files.has(url) ? 200 : 404, { "Content-Type": type }).end(files.get(url));
});
await new Promise((listening) => site.listen(Number(flags.port), "127.0.0.1", listening));
const origin = `http://127.0.0.1:${site.address().port}`;
const server = flags.url ? undefined : await startServer(["serve", "--dev", "--origin", origin]);
const stop = new AbortController();
let browser, sending;
try {
  files = await roomFiles(flags.url || `${server.url.replace("http", "ws")}/ws`, flags.room, { minify: true });
  files.set("/chat-token", JSON.stringify({ token: flags.token || server.token("viewer") }));
  if (server) sending = chatter(await createRoom(server, flags.room, rate * seconds), stop.signal).catch(console.error);
  browser = await launch();
  const { page, errors } = await visit(browser, `${origin}/`);
  const rows = await measure(page);
  await screenshots(page);
  assert.deepEqual(errors, []);
  checkGrowth(rows);
} finally {
  stop.abort();
  await sending;
  await browser?.close();
  await server?.stop();
  site.close();
}
