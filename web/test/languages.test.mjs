// The messenger follows the browser's language.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { bubble, launch, open } from "./browser.mjs";
import { arabicGroup, arabicTitle, logInWith } from "./languages.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, reader;

before(async () => {
  server = await startServer();
  browser = await launch();
  ({ reader } = await arabicGroup(browser, server, "layla", "samir"));
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const language = (page) => page.evaluate(() => `${document.documentElement.lang} ${document.dir}`);

test("Arabic is laid out right-to-left, with its dual, its digits and isolated names", async () => {
  const { page } = reader;
  assert.equal(await language(page), "ar rtl");
  assert.equal(await page.locator(".system").first().textContent(), `أنشأ \u2068samir\u2069 المجموعة «\u2068${arabicTitle}\u2069»`);
  assert.match(await bubble(page, "القهوة").locator("time").textContent(), /^[٠-٩]+:[٠-٩]+/);
  const [list, other, own] = await Promise.all(
    [page.locator(".pane.list"), bubble(page, "see you"), bubble(page, "القهوة")].map((e) => e.boundingBox()),
  );
  assert.ok(own.x < other.x && other.x < list.x, "own messages are at the left, and the list at the right");
  await page.locator(".chat-bar .who").click();
  await page.getByText("عضوان", { exact: true }).waitFor();
  assert.deepEqual(await violations(page), []);
});

test("in Arabic, a swipe to the left replies", async () => {
  const { page } = reader;
  const message = bubble(page, "see you");
  for (const [type, clientX] of [
    ["pointerdown", 300],
    ["pointermove", 220],
    ["pointerup", 220],
  ]) {
    await message.dispatchEvent(type, { pointerType: "touch", clientX, clientY: 100 });
  }
  await page.locator(".composer .quote", { hasText: "see you" }).waitFor();
  assert.deepEqual(reader.errors, []);
});

test("German has the components' and the messenger's texts, and only its own catalogs are loaded", async () => {
  const { page, errors } = await logInWith(browser, server, "samir", { locale: "de-AT" });
  assert.equal(await language(page), "de ltr");
  await open(page, arabicTitle);
  await page.getByText("Du hast die Gruppe").waitFor();
  await page.locator(".chat-bar .who").click();
  await page.getByText("2 Mitglieder").waitFor();
  await page.getByRole("button", { name: "Menü", exact: true }).click();
  await page.getByRole("menuitem", { name: "Benachrichtigungen" }).waitFor();
  assert.deepEqual(await violations(page), []);
  const catalogs = () =>
    page.evaluate(() => performance.getEntriesByType("resource").flatMap((e) => /assets\/(ar|de|es)-/.exec(e.name)?.[1] ?? []));
  assert.deepEqual(await catalogs(), ["de", "de"]);
  const stored = () =>
    page.evaluate(() =>
      Promise.all(
        performance
          .getEntriesByType("resource")
          .filter((e) => e.name.includes("/de-"))
          .map(async (e) => !!(await caches.match(e.name, { ignoreVary: true }))),
      ),
    );
  await until("the catalogs are stored for offline use", stored, (all) => all.every(Boolean));
  assert.deepEqual(errors, []);
});
