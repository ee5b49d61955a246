// examples/gallery. If SHOTS names a directory, this saves screenshots of the designs there.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { violations } from "../../../web/test/axe.mjs";
import { bubble, launch, longOnly } from "../../../web/test/browser.mjs";
import { tokenOf } from "../../../web/test/console.mjs";
import { withLatency, withUUIDs } from "../../../web/test/realistic.mjs";
import { at, bundle, startSite, visit } from "./site.mjs";
import { useTeamChatOnPhone } from "./team-chat.mjs";

/** An esbuild plugin that gives the gallery's users UUIDs. */
const uuids = {
  name: "uuids",
  setup(build) {
    build.onLoad({ filter: /examples\/gallery\/.*\.jsx?$/ }, ({ path }) => ({
      contents: withUUIDs(readFileSync(path, "utf8"), ["maya", "okafor", "priya.n", "shop"]),
      loader: "jsx",
    }));
  },
};

test("the gallery shows three accessible designs, each component and each slot", longOnly, async (t) => {
  const [site, browser] = await Promise.all([startSite(), launch()]);
  t.after(() => Promise.all([browser.close(), site.stop()]));
  const network = await withLatency(site.parley.port);
  t.after(network.close);
  const define = { "import.meta.env.VITE_PARLEY_URL": JSON.stringify(network.socket) };
  for (const [path, text] of await bundle(at("../../../examples/gallery/src/main.jsx"), "React 19", { define, plugins: [uuids] }))
    site.routes.set(path, text);
  site.routes.set(
    "/",
    `<!doctype html><html lang="en"><title>Gallery</title><link rel="stylesheet" href="/app.css">
    <script type="module" src="/app.js"></script><div id="root"></div>`,
  );
  site.routes.set("/chat-token", async (request, response) => {
    const user = new URL(request.url, site.url).searchParams.get("user");
    response.end(JSON.stringify({ token: await tokenOf(site.parley, user) }));
  });
  const { page, errors } = await visit(browser, `${site.url}/`);
  const click = (name) => page.getByRole("button", { name }).first().click();
  const openGroup = async () => {
    await click(/^launch/);
    await bubble(page, "Last check").waitFor();
  };
  async function look(name) {
    for (const [size, width] of Object.entries({ phone: 390, desktop: 1280 })) {
      await page.setViewportSize({ width, height: 800 });
      for (const violation of await violations(page)) errors.push(`${name}, ${size}: ${violation}`);
      if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/${name}-${size}.png` });
    }
  }

  await openGroup();
  await look("messenger");
  await click("Team chat");
  await openGroup();
  await look("team-chat");
  await click("Dark");
  await page.getByLabel("Search conversations").fill("r");
  await page.locator(".hit mark").first().waitFor();
  await look("team-chat-dark");
  await click("Dark");
  await click("Shop");
  await click("Ask the shop");
  await bubble(page, "Order 1042").waitFor();
  await look("shop");

  await click("Components");
  for (const name of await page.getByRole("option").allTextContents()) {
    await page.getByRole("combobox").selectOption(name);
    await page.locator(".gallery-frame button:visible").first().waitFor();
  }
  await click("Slots");
  const reveal = {
    ConversationMenu: () => page.locator(".conversation").first().click({ button: "right" }),
    Header: openGroup,
    PinBar: () => click(/^general/),
    ThreadHeader: () => click(/1 reply/),
    MessageMenu: () => bubble(page, "Last check").click({ button: "right" }),
  };
  for (const name of await page.getByRole("option").allTextContents()) {
    if (name === "PendingMessage") continue; // design.test.mjs has one
    await page.getByRole("combobox").selectOption(name);
    await reveal[name]?.();
    await page.locator(".gallery-slot").first().waitFor({ state: "attached" });
    if (name.endsWith("Menu")) await page.keyboard.press("Escape");
    if (name === "MessageContent") await look("slots");
  }

  await click("Team chat");
  await useTeamChatOnPhone(page, "design");
  assert.deepEqual(errors, []);
});
