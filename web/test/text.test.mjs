// Markdown, lists and links, as a browser shows them.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { bubble, expectToast, launch, logIn, longOnly, mark, message, write } from "./browser.mjs";
import { answer, ask, code } from "./markdown.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";

let server, browser, ann, page, reply;

before(async () => {
  server = await startServer();
  browser = await launch();
  ann = await logIn(browser, server, "ann", { viewport: { width: 390, height: 844 }, permissions: ["clipboard-read", "clipboard-write"] });
  page = ann.page;
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const loaded = () => page.evaluate(() => performance.getEntriesByType("resource").map((entry) => entry.name));

test("a Markdown answer loads its renderer, and keeps its elements while it streams", async () => {
  assert.doesNotMatch((await loaded()).join(), /markdown/);
  reply = await ask(server, ann);
  await reply.upTo(answer.indexOf(" each"));
  await page.getByRole("heading", { name: "Retry with backoff" }).waitFor();
  const bold = await page.locator(".markdown strong", { hasText: "longer" }).elementHandle();
  await reply.upTo(answer.indexOf("break"));
  await page.locator('pre [data-token="keyword"]', { hasText: "for" }).waitFor();
  await reply.finish();
  await page.locator(".markdown ol strong", { hasText: "five attempts" }).waitFor();
  assert.ok(await bold.evaluate((element) => element.isConnected));
  assert.deepEqual(await page.getByRole("columnheader").allTextContents(), ["Status", "Meaning", "Retry"]);
  assert.equal(await page.locator(".markdown pre").textContent(), code);
  assert.equal(await page.locator(".markdown a").textContent(), "the guide(example.com)");
  await page.locator(".conversation .preview", { hasText: /^Retry with backoff Wait longer each time/ }).waitFor({ state: "attached" });
});

test("a link reads from left to right, and shows the host that it opens", async () => {
  await write(page, "\u202ehttps://evil.example/#/elpmaxe.knab//:sptth");
  await mark(page, "evil.example", "sent");
  const [first, second] = await bubble(page, "evil.example")
    .getByRole("link")
    .evaluate((link) =>
      [0, 1].map((i) => {
        const range = new Range();
        range.setStart(link.firstChild, i);
        range.setEnd(link.firstChild, i + 1);
        return range.getBoundingClientRect().x;
      }),
    );
  assert.ok(first < second, `${first}, ${second}`);
  await write(page, "https://\u0430pple.example");
  await page.getByRole("link", { name: "(xn--pple-43d.example)" }).waitFor();
});

test("a search result has no markers, and a phrase is marked across styles", async () => {
  await write(page, "the *big* day, a big one");
  await mark(page, "a big one", "sent");
  const size = page.viewportSize();
  await page.setViewportSize({ width: 1200, height: 800 });
  const search = page.getByLabel("Search conversations");
  await search.fill("big");
  await page.locator(".hit", { hasText: "the big day" }).waitFor();
  await search.fill('"big day"');
  await page.locator(".hit mark", { hasText: "big day" }).click();
  const marks = bubble(page, "a big one").locator("mark");
  await marks.first().waitFor();
  assert.deepEqual(await marks.allTextContents(), ["big", " day"]);
  await page.getByRole("button", { name: "Clear search" }).click();
  await page.setViewportSize(size);
});

test("code is copied by keyboard, and axe finds nothing in either theme", longOnly, async () => {
  await page.locator(".markdown a").focus();
  await page.keyboard.press("Tab"); // the table
  await page.keyboard.press("Tab");
  await expectToast(page, "Copied", () => page.keyboard.press("Enter"));
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), code);
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`[data-theme="${colorScheme}"]`).waitFor({ state: "attached" });
    assert.deepEqual(await violations(page), []);
  }
});

test("a person's reply has lists and quotes, and quotes Markdown without markers", longOnly, async () => {
  await message(page, "Retry with backoff", "Reply");
  await write(page, "> Give up\n- *never*\n- # later");
  const sent = bubble(page, "never");
  await sent.locator("blockquote", { hasText: "Give up" }).waitFor();
  assert.deepEqual(await sent.locator("li").allTextContents(), ["never", "# later"]);
  await sent.locator(".quote", { hasText: "backoff Wait longer each time" }).waitFor();
});

test("hostile Markdown makes no element of its own, loads nothing, and stays in its bubble", longOnly, async () => {
  const picture = `${server.url}/tracker.png`;
  const wide = `${"|column".repeat(40)}\n${"|-".repeat(40)}`;
  await reply.another(`<img src="${picture}"> ![chart](${picture}) [run](javascript:alert(1))\n\n${wide}\n\n${"- ".repeat(10)}deep`);
  const shown = bubble(page, "<img src=");
  await shown.getByRole("link", { name: "chart" }).waitFor();
  assert.equal(await shown.locator('img, a:not([href^="http"])').count(), 0);
  assert.ok(!(await loaded()).includes(picture));
  assert.ok(await shown.locator(".body").evaluate((e) => e.scrollWidth <= e.clientWidth && e.getBoundingClientRect().right <= innerWidth));

  await reply.another("[".repeat(60_000));
  await bubble(page, "[".repeat(1000)).waitFor();
});

test("a list fits its numbers and has its own direction, and a failed reply shows no open marker", longOnly, async () => {
  await reply.another("# Lists\n\n2024. A year\n\n- مرحبا\n\nHalf an **answer", true);
  const shown = bubble(page, "A year");
  await shown.locator("strong", { hasText: "answer" }).waitFor();
  assert.equal(await shown.locator(".body ul").evaluate((list) => getComputedStyle(list).direction), "rtl");
  const [indent, number] = await shown.locator(".body ol li").evaluate((item) => {
    const { fontSize, fontFamily } = getComputedStyle(item);
    const canvas = document.createElement("canvas").getContext("2d");
    canvas.font = `${fontSize} ${fontFamily}`;
    return [item.getBoundingClientRect().x - item.closest(".body").getBoundingClientRect().x, canvas.measureText("2024.").width];
  });
  assert.ok(indent >= number, `${indent}, ${number}`);
});

test("a brand that is not a colour leaves the default colours", longOnly, async () => {
  const [usual, withBadBrand] = await page.evaluate(() => {
    const root = document.documentElement;
    const own = () => getComputedStyle(root).getPropertyValue("--parley-own");
    const first = own();
    root.style.setProperty("--parley-brand", "5b3fd6");
    return [first, own()];
  });
  assert.match(usual, /^oklch/);
  assert.equal(withBadBrand, usual);
});
