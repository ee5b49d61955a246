// Search filters, the gallery and the console's search, in a chat with a year of history. SHOTS names a directory for screenshots.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { violations } from "./axe.mjs";
import { launch, logIn, longOnly, open, photo } from "./browser.mjs";
import { backendOf, openConsole } from "./console.mjs";
import { logInWith } from "./languages.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { late, until } from "./wait.mjs";

let server, browser, admin, ann, id;
/** The bytes that Ann has received over the WebSocket. */
let received = 0;
const phone = { viewport: { width: 360, height: 740 }, hasTouch: true, isMobile: true };
const dayOf = (n) => new Date(Date.UTC(2024, 0, 1 + n, 12)).toISOString();

before(async () => {
  [server, browser] = await Promise.all([startServer(), launch()]);
  admin = await backendOf(server);
  await admin("POST /users", { users: [{ user: "ann" }, { user: "maya", name: "Maya Chen" }, { user: "tom", name: "Tom Berg" }] });
  ({ id } = await admin("POST /conversations", { as: "maya", kind: "group", title: "Support", members: ["ann", "tom"] }));
  async function attachment(kind, type, name, body) {
    const [size, sha256] = [body.length, createHash("sha256").update(body).digest("hex")];
    const { url, media } = await admin(`POST /conversations/${id}/media`, { from: "maya", type, size, sha256 });
    await fetch(server.url + url, { method: "PUT", body });
    return { from: "maya", kind, media: [media], data: btoa(JSON.stringify({ files: [{ kind, type, name, size }] })) };
  }
  const blank = await browser.newPage();
  const lake = await photo(blank, 120, 120);
  await blank.close();
  const messages = [{ at: dayOf(0), ...(await attachment("document", "application/pdf", "refund.pdf", Buffer.from("%PDF-1.4"))) }];
  for (let day = 0; day < 300; day++) {
    const at = dayOf(day);
    messages.push({ at, from: day % 2 ? "tom" : "maya", text: `The refund of day ${day}.` });
    if (day >= 100 && day < 135) messages.push({ at, from: "tom", text: "hay ".repeat(1000) });
    if (day < 150 && day % 5 === 0) messages.push({ at, ...(await attachment("image", "image/jpeg", "lake.jpg", lake.buffer)) });
  }
  await admin(`POST /conversations/${id}/messages`, { after: 1, quiet: true, messages });
  const counting = {
    async newContext(options) {
      const context = await browser.newContext(options);
      context.on("page", (page) => page.on("websocket", (s) => s.on("framereceived", ({ payload }) => (received += payload.length))));
      return context;
    },
  };
  ann = await logIn(counting, server, "ann", { timezoneId: "UTC" });
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const button = (within, name) => within.getByRole("button", { name, exact: true });
const shows = (locator, want) =>
  until(
    "the texts",
    () => locator.allTextContents(),
    (got) => got.join() === want.join(),
  );
const counts = (locator, want) =>
  until(
    "the count",
    () => locator.count(),
    (got) => got === want,
  );

async function look(page, name) {
  if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/${name}.png` });
  assert.deepEqual(await violations(page), []);
}

test("the gallery fetches only files, and scrolls on by month", async () => {
  const { page } = ann;
  await open(page, "Support");
  await page.locator(".chat-bar .who").click();
  const start = received;
  await button(page, "Media and files").click();
  const gallery = page.getByRole("dialog", { name: "Media and files" });
  await counts(gallery.locator("img"), 24);
  assert.ok(received - start < 40_000, `${received - start} bytes for 24 photos`);
  await look(page, "gallery-desktop");
  await gallery.locator(".gallery").press("End");
  await counts(gallery.locator(".picture"), 30);
  await shows(gallery.locator("h3"), ["May 2024", "April 2024", "March 2024", "February 2024", "January 2024"]);
  await button(gallery, "Documents").click();
  await gallery.getByText("refund.pdf").waitFor();
  await button(gallery, "Audio").click();
  await gallery.getByText("No files of this kind").waitFor();
  await button(gallery, "Close").click();
});

test("hits show while the search goes on", async () => {
  const { page } = ann;
  // Thirty of these long hits need two pages. The second request is held back.
  await page.evaluate(() => {
    const { send } = WebSocket.prototype;
    let requests = 0;
    WebSocket.prototype.send = function (data) {
      const text = typeof data === "string" ? data : new TextDecoder().decode(data);
      if (text.includes("hay hay") && ++requests === 2) globalThis.release = () => send.call(this, data);
      else send.call(this, data);
    };
  });
  await page.getByLabel("Search conversations").fill("hay hay");
  await page.locator(".hits [aria-busy=true] .hit").first().waitFor();
  await until("the second request", () => page.evaluate(() => !!globalThis.release), Boolean);
  await page.evaluate(() => globalThis.release());
  await counts(page.locator(".hit"), 30);
  await button(page, "Show more").click();
  await counts(page.locator(".hit"), 35);
});

test("a search is filtered by date, person and kind, also without words", async () => {
  const { page } = ann;
  const excerpts = page.locator(".hit .excerpt > bdi:last-child");
  const days = (...all) =>
    shows(
      excerpts,
      all.map((day) => `The refund of day ${day}.`),
    );
  await page.getByLabel("Search conversations").fill("refund");
  await counts(excerpts, 30);
  await button(page, "Date").press("Enter");
  await page.getByLabel("From date").fill("2024-01-02");
  await page.getByLabel("To date").fill("2024-01-04");
  await days(3, 2, 1);
  await button(page, "Sent by").click();
  await page.getByRole("dialog", { name: "Sent by" }).getByLabel("Name").fill("berg");
  await page.keyboard.press("Enter");
  await days(3, 1);
  await look(page, "search-filters-desktop");
  await button(page, "Kind").click();
  await button(page, "Document").click();
  await page.getByText("No messages match these filters.").waitFor();
  await button(page, "Remove filters").click();
  await counts(excerpts, 30);

  await button(page, "Clear search").click();
  await button(page, "Search this chat").click();
  await button(page, "Kind").click();
  await button(page, "Document").click();
  await shows(excerpts, ["refund.pdf"]);
  await excerpts.click();
  await page.locator(".bubble", { hasText: "refund.pdf" }).waitFor();
  await button(page, "Clear search").click();
  assert.deepEqual(ann.errors, []);
});

test("the console goes to a date, and its search of a conversation goes on by itself", longOnly, async () => {
  const { page, errors } = await openConsole(browser, server, { timezoneId: "UTC", hasTouch: true });
  page.setDefaultTimeout(late);
  await page.goto(`${server.url}/console/#conversations?id=${id}`);
  const marked = page.locator(".messages [aria-current]:focus");
  for (const day of [200, 1, 299]) {
    await page.getByLabel("Date").fill(dayOf(day).slice(0, 10));
    await button(page, "Go to date").click();
    await marked.getByText(`of day ${day}.`).waitFor();
  }

  let [empty, emptyMax] = [0, Infinity]; // pages, as in a long history
  await page.route(/search\/messages/, (route) =>
    empty++ < emptyMax
      ? route.fulfill({ json: { messages: [], cursor: "next" } })
      : route.continue({ url: route.request().url().replace("&cursor=next", "") }),
  );
  await page.getByLabel("Words in this conversation").fill('"day 177"');
  await page.keyboard.press("Enter");
  await until("pages without a click", () => empty > 12, Boolean);
  await button(page, "Stop").click();
  await page.getByText("Not all messages have been searched yet.").waitFor();
  emptyMax = 0;
  await button(page, "Search further").press("Enter");
  await button(page, "In context").tap();
  await marked.getByText("of day 177.").waitFor();
  await look(page, "console-search-desktop");
  await page.setViewportSize(phone.viewport);
  await page.getByLabel("Date").fill("2025-01-01");
  await button(page, "Go to date").click();
  await page.getByText("no messages on that day or later").waitFor();
  await look(page, "console-search-phone");
  assert.deepEqual(errors, []);
  await page.context().close();
});

for (const [locale, media] of Object.entries({ de: "Medien und Dateien", es: "Multimedia y archivos", "ar-EG": "الوسائط والملفات" })) {
  test(`${locale}: the filters and the gallery work by touch`, longOnly, async () => {
    const device = await logInWith(browser, server, "ann", { ...phone, locale, colorScheme: locale === "es" ? "dark" : "light" });
    const { page } = device;
    await page.locator(".search input").fill("refund");
    await page.locator(".hits [aria-expanded]").first().tap();
    await page.locator(".search-filters input").first().fill("m");
    await counts(page.locator(".hit"), 30);
    await look(page, `search-filters-phone-${locale}`);
    await button(page, "Maya Chen").tap();
    await page.locator("li:first-child > .hit", { hasText: "day 298" }).tap();
    await page.locator(".chat-bar .who").tap();
    await button(page, media).tap();
    await counts(page.locator(".gallery img"), 24);
    await look(page, `gallery-phone-${locale}`);
    await page.locator(".gallery-end").scrollIntoViewIfNeeded();
    await counts(page.locator(".gallery .picture"), 30);
    await device.close();
  });
}

test("a result and a photo that the device does not hold go when they are deleted", async () => {
  const { page } = ann;
  async function remove(query) {
    const { messages } = await admin(`GET /search/messages?conversation=${id}&${query}`);
    await admin(`DELETE /conversations/${id}/messages/${messages[0].seq}`);
  }
  await open(page, "Support");
  await page.getByLabel("Search conversations").fill("140.");
  await counts(page.locator(".hit"), 1);
  await remove("q=140.");
  await counts(page.locator(".hit"), 0);

  if (!(await button(page, "Media and files").isVisible())) await page.locator(".chat-bar .who").click();
  await button(page, "Media and files").click();
  const may = page.locator(".gallery section", { hasText: "May 2024" }).locator(".picture");
  await counts(may, 5);
  await remove("q=lake");
  await counts(may, 4);
});
