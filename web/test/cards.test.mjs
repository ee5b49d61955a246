// Link previews and polls are text and nothing else, whatever their cards contain. This is in the long form.
import assert from "node:assert/strict";
import { bubble, launch, logIn, longOnly, open } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { startServer } from "./server.mjs";
import { test } from "./suite.mjs";

const markup = `<img src=x onerror="window.ran=1"><script>window.ran=1</script>`;
const url = "https://news.example/a";
const lookAlike = "https://\u0430pple.example/";

// The server refuses most of these, but cannot in an encrypted chat.
// So they are sent as an app's types, and renamed on their way to the page.
const link = (fields) => ({ type: "x.nk", url, ...fields });
const poll = (fields) => ({ type: "x.ll", question: "Which?", options: ["a", "b"], ...fields });
const renamed = (frame) => Buffer.from(frame.toString("latin1").replaceAll('"x.nk"', '"link"').replaceAll('"x.ll"', '"poll"'), "latin1");

const shownAsText = [
  ["javascript:window.ran=1", link({ url: "javascript:window.ran=1", title: "Script" })],
  ["The URL is not in the text", link({ title: "Absent" })],
  ["The URL is a list", link({ url: [url] })],
  ["The options are objects", poll({ options: [{}, {}] })],
  ["The question is a number", poll({ question: 7 })],
];
const shownAsCards = [
  [url, link({ title: markup, description: "W".repeat(400), image: "https://images.example/a.jpg" })],
  [url, link({ title: { a: 1 }, description: [1], image: btoa(`<svg xmlns="http://www.w3.org/2000/svg" onload="window.ran=1"/>`) })],
  [lookAlike, link({ url: lookAlike, title: "invoice\u202efdp.exe", image: "/9j/AAAA" })],
  ["A poll", poll({ question: markup, options: [markup, "W".repeat(100), "yes\u202eon"] })],
];

test("cards with scripts, other schemes, bidirectional controls or wrong types are text, and fetch nothing", longOnly, async (t) => {
  const [server, browser] = await Promise.all([startServer(), launch()]);
  t.after(() => Promise.all([browser.close(), server.stop()]));
  const { context, page, errors } = await logIn(browser, server, "ann", { viewport: { width: 390, height: 844 }, serviceWorkers: "block" });
  const elsewhere = [];
  await context.route(
    ({ origin }) => origin !== server.url,
    (route) => {
      elsewhere.push(route.request().url());
      return route.abort();
    },
  );
  await page.routeWebSocket(/\/ws/, (socket) => socket.connectToServer().onMessage((frame) => socket.send(renamed(frame))));
  await page.reload();

  const admin = await backendOf(server);
  const { id } = await admin("POST /conversations", { kind: "group", title: "Cards", users: [{ user: "ann" }, { user: "bob" }] });
  for (const [text, card] of [...shownAsText, ...shownAsCards]) await admin(`POST /conversations/${id}/send`, { from: "bob", text, card });
  await open(page, "Cards");
  await page.getByRole("checkbox", { name: markup }).waitFor();
  for (const [text] of shownAsText) await bubble(page, text).waitFor();
  assert.deepEqual(await page.locator(".link-site").allTextContents(), ["news.example", "news.example", "xn--pple-43d.example"]);
  assert.deepEqual(await page.locator(".link-title").allTextContents(), [markup, "invoicefdp.exe"]);
  assert.equal(await page.locator(".poll").count(), 1);
  assert.doesNotMatch(await page.locator(".poll").textContent(), /\u202e/);
  await page.locator(".messages img").waitFor({ state: "detached" }); // the broken JPEG
  assert.equal(await page.locator(".messages :is(script, a:not([href^='https://']))").count(), 0);
  assert.ok(await page.locator(".messages").evaluate((e) => e.scrollWidth <= e.clientWidth));
  assert.deepEqual([await page.evaluate(() => window.ran), elsewhere, errors], [undefined, [], []]);
});
