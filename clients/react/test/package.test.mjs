// The built package in an app's page, under Strict Mode, against a real server.
/* global client, hooks, peer, sdk */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { after, afterEach, before, describe, test } from "node:test";
import postcss from "postcss";
import { chatToken } from "../../../examples/react-app/token.js";
import { violations } from "../../../web/test/axe.mjs";
import { begin, bubble, launch, long, mark, message, open, photo, row, texts, write } from "../../../web/test/browser.mjs";
import { backendOf } from "../../../web/test/console.mjs";
import { uuidOf, withLatency, withUUIDs } from "../../../web/test/realistic.mjs";
import { binary } from "../../../web/test/server.mjs";
import { Parley } from "../../server/node/dist/index.js";
import { at, bundle, startSite, visit } from "./site.mjs";
import { timeout, until } from "../../../web/test/wait.mjs";

let site,
  browser,
  devices = [],
  users = 0;

before(async () => {
  [site, browser] = await Promise.all([startSite(), launch()]);
});

after(async () => {
  await browser?.close();
  await site?.stop();
});

async function closeDevices() {
  const errors = devices.flatMap((d) => d.errors);
  await Promise.all(devices.map((d) => d.close()));
  devices = [];
  assert.deepEqual(errors, []);
}

const html = (
  root = "",
) => `<!doctype html><html lang="en"><title>Shop</title><link rel="stylesheet" href="/app.css"><script type="module" src="/app.js"></script>
  <main><h1>Shop</h1><p id="own"><button class="button">Buy</button> <a class="badge icon" href="#a">New</a>
  <input aria-label="Coupon" class="input"></p><div id="root">${root}</div></main>`;

async function serve(entry, library, options) {
  for (const [path, text] of await bundle(entry, library, options)) site.routes.set(path, text);
  site.routes.set("/", html());
}

async function newPage(path = "/") {
  const device = await visit(browser, site.url + path);
  devices.push(device);
  return device.page;
}

const show = (page, props) => page.evaluate((props) => globalThis.show(props), props);
const holds = (page, condition, argument) => page.waitForFunction(condition, argument, { polling: 50 });
const style = (locator, name) => locator.evaluate((e, name) => getComputedStyle(e)[name], name);

async function tokenOf(user) {
  const response = await fetch(`${site.parley.url}/v1/dev/token`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ user }),
  });
  return (await response.json()).token;
}

/** pair opens a page whose provider has one new user's client, and `globalThis.peer` another's. They have a conversation. */
async function pair(props) {
  const [user, other] = [`ann${++users}`, `bob${users}`];
  const page = await newPage();
  await show(page, { url: site.socket, token: await tokenOf(user), peer: other });
  await page.evaluate(
    async ([url, token]) => {
      globalThis.peer = await sdk.Client.open({ url, token: () => token });
    },
    [site.socket, await tokenOf(other)],
  );
  await holds(page, () => globalThis.client?.connection.status === "online" && peer.connection.status === "online");
  const id = await page.evaluate(async (user) => (await peer.createDirect(user)).id, user);
  const receive = (text) => page.evaluate(async ([id, text]) => void (await peer.send(id, text)), [id, text]);
  await show(page, { conversation: id.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"), ...props });
  return { page, id, user, other, receive };
}

async function pageOf(user, props) {
  const page = await newPage();
  await show(page, { url: site.socket, token: await tokenOf(user), ...props });
  return page;
}

const shows = (page, text) => page.getByText(text).first().waitFor();

/** screenshots saves a page's chat at desktop and phone size, if SHOTS names a directory. */
async function screenshots(page, name) {
  if (!process.env.SHOTS) return;
  for (const [size, width] of Object.entries({ phone: 390, desktop: 1280 })) {
    await page.setViewportSize({ width, height: 800 });
    await page.locator("#root").screenshot({ path: `${process.env.SHOTS}/${name}-${size}.png` });
  }
}

async function renderOnServer(library, props) {
  const code = (await bundle(at("render.jsx"), library, { platform: "node", format: "cjs" })).get("/app.js");
  const { stdout, stderr } = spawnSync(process.execPath, ["-", JSON.stringify(props)], { input: code, encoding: "utf8" });
  assert.equal(stderr, "");
  return stdout.trim();
}

for (const library of ["React 19", "React 18", "Preact"]) {
  describe(library, () => {
    before(() => serve(at("page.jsx"), library));
    afterEach(closeDevices);

    test("a chat opens while its peer types, and closes while it scrolls", async () => {
      const { page, id, receive } = await pair({ scene: "hooks" });
      await receive("hello");
      const types = (id) => {
        peer.typing(id, true);
        return globalThis.hooks?.typing.length === 1;
      };
      await holds(page, types, id);
      await show(page, { scene: "view" });
      await bubble(page, "hello").waitFor();
      const list = await page.getByRole("region", { name: "Messages" }).elementHandle();
      await show(page, { scene: "none" });
      await holds(page, (list) => !list.isConnected, list);
      await list.evaluate((list) => list.dispatchEvent(new Event("scroll")));
    });

    test("a whole chat receives, replies, edits, uploads and searches", async () => {
      const { page, other, receive } = await pair({ scene: "chat" });
      await receive("see https://example.com <b>today</b>");
      await open(page, other);
      await message(page, "<b>today</b>", "Reply");
      await write(page, "I wil");
      await bubble(page, "I wil").locator(".quote-button").waitFor();
      await page.getByLabel("Message", { exact: true }).press("ArrowUp");
      await page.getByLabel("Edit message").pressSequentially("l\n");
      await bubble(page, "I will").getByText("edited").waitFor();
      await holds(page, () => document.activeElement.ariaLabel === "Message");

      await page.getByLabel("Files", { exact: true }).setInputFiles(await photo(page, 64, 48));
      await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
      await page.locator("li[data-seq] .pictures").waitFor();

      await page.getByRole("button", { name: "Record a voice message" }).click();
      await page.getByRole("timer").filter({ hasNotText: "0:00" }).waitFor();
      await page.getByRole("group", { name: "Voice message" }).getByRole("button", { name: "Send" }).click();
      await page.locator("li[data-seq] .voice").waitFor();

      await page.getByLabel("Search conversations").fill("today");
      await page.locator(".hit mark", { hasText: "today" }).waitFor();
      await page.locator(".chat-bar .who").click();
      await page.getByRole("button", { name: "Block" }).waitFor();
      assert.equal(await page.getByRole("switch", { name: /encryption/ }).count(), 0, "this client has no encryption");
      if (library === "React 19" || long) assert.deepEqual(await violations(page), []);
    });

    test("a notice in a direct chat names its source, and shows its text while its renderer throws", async () => {
      const { page, id } = await pair({ scene: "view" });
      const admin = await backendOf(site.parley);
      const card = { type: "shop.order", item: "Lamp" };
      const { seq } = await admin(`POST /conversations/${id}/send`, { from: "courier", notice: true, text: "It has shipped", card });
      await shows(bubble(page, "It has shipped"), "Notice from courier");
      await admin(`PATCH /conversations/${id}/messages/${seq}`, { card: { ...card, status: "shipped" } });
      await shows(page.locator("[data-order]"), "SHIPPED");
      devices[0].errors = devices[0].errors.filter((e) => !/toUpperCase|error boundary/.test(e)); // React logs what it catches
    });

    if (library === "Preact") return;

    test("everything renders on a server without a connection, and hydrates", async () => {
      const props = {
        scene: "all",
        url: site.socket,
        token: await tokenOf(`cem${++users}`),
        peer: "nobody",
        conversation: "0".repeat(32),
        locale: "de",
      };
      const rendered = await renderOnServer(library, props);
      assert.match(rendered, /<output>connecting<\/output>.*class="parley".*aria-busy="true"/);
      assert.ok(!rendered.includes(props.token));
      site.routes.set("/rendered", html(rendered));
      const page = await newPage("/rendered");
      await show(page, props);
      await page.locator("output", { hasText: "online" }).waitFor();
      await page.locator('[data-parley="conversation"][lang="de"] [role="status"].empty').waitFor();
    });

    test("the hooks list, page, compose, search, and follow typing and presence", async () => {
      const { page, id, other, receive } = await pair();
      await page.evaluate(async (id) => {
        for (let i = 1; i <= 40; i++) await peer.send(id, `note ${i}`);
        await peer.setProfile({ name: "Bob" });
      }, id);
      await holds(page, (id) => client.conversation(id)?.last === 40, id);
      await show(page, { scene: "hooks", query: "note 17" });
      await holds(page, () => globalThis.hooks?.one.hasOlder && hooks.badge === 40 && hooks.presence?.online && hooks.user.name === "Bob");
      assert.deepEqual(await page.evaluate(() => hooks.list.conversations.map((c) => c.peer.user)), [other]);
      await page.evaluate(() => hooks.one.loadOlder());
      await holds(page, () => hooks.one.messages.length === 40 && !hooks.one.hasOlder && hooks.search.hits[0]?.text === "note 17");
      await page.evaluate(() => hooks.one.markRead());
      await holds(
        page,
        (id) => {
          peer.typing(id, true);
          return hooks.badge === 0 && hooks.typing.length === 1;
        },
        id,
      );

      const compose = async (text) => {
        await page.evaluate((text) => hooks.composer.setText(text), text);
        await holds(page, () => hooks.composer.canSend);
        return page.evaluate(() => hooks.composer.send());
      };
      assert.equal(await compose("x".repeat(100_000)), false);
      await holds(page, () => /too long/.test(hooks.composer.error) && hooks.composer.text.length === 100_000);
      assert.equal(await compose("thanks"), true);
      await holds(page, () => hooks.one.messages.at(-1).text === "thanks" && hooks.composer.text === "");
      await receive("welcome");
      await holds(page, () => hooks.one.messages.at(-1).text === "welcome" && hooks.typing.length === 0);
      await show(page, { conversation: "not an ID" });
      await holds(page, () => hooks.one.messages.length === 0 && !hooks.one.loading && !hooks.composer.canSend);
    });
  });
}

describe("in an app's page", () => {
  before(() => serve(at("page.jsx"), "React 19"));
  afterEach(closeDevices);

  test("the list, the messages and the input work as separate components", async () => {
    const { page, other, receive } = await pair({ scene: "parts", conversation: null });
    await receive("hello");
    await row(page, other).click();
    await message(page, "hello", "Reply");
    await page.locator(".composer .about").waitFor();
    await write(page, "hi");
    await mark(page, "hi", "delivered");
    assert.deepEqual(await texts(page), ["hello", "hi"]);
    assert.deepEqual(await violations(page), []);
  });

  test("a buyer and a seller follow an order's chat until the backend closes it", async () => {
    const admin = await backendOf(site.parley);
    const conversation = "external:order-123";
    const chat = `/conversations/${conversation}`;
    const buyer = await pageOf("buyer", { scene: "view", conversation });
    await shows(buyer, "This conversation isn’t available.");
    await admin("POST /conversations", {
      kind: "group",
      title: "Order 123",
      external_id: "order-123",
      users: [
        { user: "buyer", name: "Maya" },
        { user: "seller", name: "Daniel" },
        { user: "shop", name: "Harbour Market", service: true },
      ],
    });
    const seller = await pageOf("seller", { scene: "chat", open: conversation });
    const both = (check) => Promise.all([buyer, seller].map(check));
    const origins = new Set([site.url, site.parley.url]);
    await both((page) => page.on("request", (request) => origins.add(new URL(request.url()).origin)));

    const pdf = "%PDF-1.4\n%%EOF\n";
    const file = { type: "application/pdf", size: pdf.length };
    const ticket = await admin(`POST ${chat}/media`, { from: "shop", ...file, sha256: createHash("sha256").update(pdf).digest("hex") });
    assert.ok((await fetch(site.parley.url + ticket.url, { method: "PUT", body: pdf })).ok);
    const card = { type: "shop.order", item: "Brass desk lamp", status: "paid" };
    const data = btoa(JSON.stringify({ caption: "Your invoice", files: [{ kind: "document", name: "invoice.pdf", ...file }] }));
    const { seq } = await admin(`POST ${chat}/send`, { from: "shop", notice: true, kind: "document", data, media: [ticket.media], card });
    await both((page) => shows(bubble(page, "Notice from Harbour Market"), "PAID"));
    const href = await buyer.getByRole("link", { name: "Download invoice.pdf" }).getAttribute("href");
    assert.equal(await (await fetch(href)).text(), pdf);

    await write(buyer, "When will it ship?");
    await mark(buyer, "When will it ship?", "read");
    await write(seller, "This afternoon.");
    await mark(seller, "This afternoon.", "read");
    await buyer.locator(".chat-bar").getByText("Daniel, you", { exact: true }).waitFor();
    await screenshots(buyer, "buyer-paid");

    const element = await buyer.locator("[data-order]").elementHandle();
    await admin(`PATCH ${chat}/messages/${seq}`, { card: { ...card, status: "shipped" } });
    await both((page) => shows(page, "SHIPPED"));
    assert.match(await element.textContent(), /SHIPPED/);

    await admin(`PATCH ${chat}/controls`, { frozen: true });
    await both((page) => shows(page.locator(".composer"), "This conversation is closed."));
    await screenshots(buyer, "buyer-closed");
    await seller.locator(".chat-bar .who").click();
    await shows(seller, "2 members");
    await screenshots(seller, "seller-closed");
    await both(async (page) =>
      assert.doesNotMatch(await page.locator("#root").ariaSnapshot(), /(?<!- )group|created|edited|textbox "Message"/i),
    );

    await admin(`PATCH ${chat}/controls`, { frozen: false });
    const markup = `<img src=x onerror=hacked=1><a href="javascript:hacked=1">`;
    const send = (text, card, notice) => admin(`POST ${chat}/send`, { from: notice ? "shop" : "seller", notice, text, card });
    await send("Hostile", { ...card, item: markup }, true);
    await send("Collect it here", { type: "location", latitude: 53.5, longitude: 10, name: markup, address: "\u202ejavascript:hacked=1" });
    await send("A forged receipt", card);
    await send("An unknown card", { type: "shop.other", html: markup });
    for (const text of ["Collect it here", "A forged receipt", "An unknown card"]) await shows(buyer.locator(".messages"), text);
    assert.equal(await buyer.locator(".message-card").getByText(markup).count(), 2);
    assert.equal(await buyer.locator(".messages img, a[href^=javascript]").count(), 0);
    assert.equal(origins.size, 2);
    assert.deepEqual(await violations(buyer), []);
    await screenshots(buyer, "buyer-hostile");
  });

  test("an admin mentions everyone, slows, silences and freezes, and the member's input says so", async () => {
    const admin = await backendOf(site.parley);
    await admin("POST /users", { users: [{ user: "guest" }] });
    const { id } = await admin("POST /conversations", { as: "host", kind: "group", title: "Club", members: ["guest"] });
    const [host, guest] = await Promise.all(["host", "guest"].map((user) => pageOf(user, { scene: "view", conversation: id })));
    const click = (role, name) => host.getByRole(role, { name }).click();
    await write(host, "Write to club@everyone.example");
    await mark(host, "Write to", "read");
    await host.getByLabel("Message", { exact: true }).pressSequentially("@ev");
    await click("option", "everyone");
    await click("button", "Send");
    await guest.locator(".mention").waitFor();
    await holds(guest, () => document.querySelectorAll(".bubble").length === 2);
    const { messages } = await admin(`GET /conversations/${id}/messages?limit=2`);
    assert.deepEqual(
      messages.map((m) => !!m.mentions_everyone),
      [false, true],
    );

    await host.locator(".chat-bar .who").click();
    await click("button", "Slow mode");
    await screenshots(host, "slow-mode-dialog");
    await click("button", "1 hour");
    await shows(guest, "Slow mode: 1 hour between messages");
    await write(guest, "Hello");
    await shows(guest, /next message in [1-5]\d:\d\d/);
    await screenshots(guest, "slow-mode");

    await click("button", "Options for guest");
    await click("menuitem", "Silence");
    await click("button", "1 day");
    await shows(guest, "You are silenced until");
    await click("button", "Options for guest");
    await click("menuitem", "Lift silence");
    await guest.getByRole("button", { name: "Attach files" }).waitFor();

    await click("switch", "Freeze");
    await shows(guest, "An admin has frozen this conversation.");
    await guest.evaluate(async (id) => void (await client.send(id, "Too late")), id);
    await shows(guest, "Not sent: the conversation was read-only.");
    await host.getByRole("switch", { name: "Freeze", checked: true }).click();
    await shows(guest, "host unfroze the conversation");

    await admin(`PATCH /conversations/${id}/controls`, { permissions: { send: "nobody" } });
    await shows(guest, "You don’t have permission to send messages here.");
    await admin(`PATCH /conversations/${id}/controls`, { permissions: { send: "default", attach: "admin" } });
    await guest.getByLabel("Message", { exact: true }).waitFor();
    assert.equal(await guest.getByRole("button", { name: /Attach|Record/ }).count(), 0);
  });

  test("the widget opens its conversation, counts unread messages, and returns the focus", async () => {
    const { page, receive } = await pair({ scene: "widget", theme: "dark" });
    await receive("Can I help?");
    await page.getByRole("button", { name: "Support, 1 unread message" }).click();
    await bubble(page, "Can I help?").waitFor();
    await write(page, "Yes");
    await mark(page, "Yes", "delivered");
    assert.deepEqual(await violations(page), []);
    await page.keyboard.press("Escape");
    await holds(page, () => !document.querySelector(".widget") && document.activeElement.ariaLabel === "Support");
  });

  test("a narrow box shows one pane at a time, and leaves the page's keys alone", async () => {
    const { page, other, receive } = await pair({ scene: "chat", width: 380 });
    await receive("hello");
    await open(page, other);
    assert.equal(await page.getByRole("navigation").isVisible(), false);
    await page.getByLabel("Coupon").press("Escape");
    await page.getByRole("button", { name: "Back to chats" }).click();
    await row(page, other).waitFor();
  });

  test("styles stay inside, the page's stay outside, and variables, parts and texts can be replaced", async () => {
    postcss.parse(readFileSync(at("../dist/styles.css"), "utf8")).walk((node) => {
      if (node.type === "rule" && node.parent.name !== "keyframes")
        for (const s of node.selectors) assert.match(s, /^(:where\()?\.parley\b/);
      if (node.name === "keyframes") assert.match(node.params, /^parley-/);
      if (node.prop?.startsWith("--")) assert.match(node.prop, /^--parley-/);
    });
    const { page, other, receive } = await pair({ scene: "view", replace: true, theme: "system", translations: { online: "here" } });
    await receive("hello");
    await page.getByRole("heading", { name: `Order of ${other}` }).waitFor();
    await page.getByRole("button", { name: "Star 1" }).waitFor();
    assert.equal(await page.evaluate(() => document.activeElement === document.body), true, "it does not take the focus");

    const [styled, plain] = await page.evaluate(() => {
      const outside = () =>
        [...document.querySelectorAll("html, body, h1, #own, #own *, .mine")].map((e) => {
          const computed = getComputedStyle(e);
          const inherited = e.matches(".mine") ? [] : ["color", "font", "--parley-accent"];
          return ["background", "border", "box-sizing", "margin", "padding", ...inherited].map((name) => computed.getPropertyValue(name));
        });
      const before = outside();
      document.styleSheets[0].disabled = true;
      const after = outside();
      document.styleSheets[0].disabled = false;
      return [before, after];
    });
    assert.deepEqual(styled, plain);

    await page.addStyleTag({
      content: "button, .bubble, p { border: 9px solid red; text-transform: uppercase } .parley { --parley-other: rgb(1, 2, 3) }",
    });
    assert.equal(await style(bubble(page, "hello"), "backgroundColor"), "rgb(1, 2, 3)");
    assert.equal(await style(bubble(page, "hello"), "borderTopWidth"), "0px");
    assert.equal(await style(bubble(page, "hello").locator(".body"), "textTransform"), "none");
    assert.equal(await style(page.locator(".mine"), "borderTopWidth"), "9px");
    await page.emulateMedia({ colorScheme: "dark" });
    assert.equal(await style(page.locator(".parley"), "colorScheme"), "dark");
    await show(page, { locale: "he", replace: false });
    await page.locator('.parley[dir="rtl"][lang="he"]').getByText("here", { exact: true }).waitFor();
  });

  test("a long history keeps a bounded number of elements", async () => {
    const count = long ? 100_000 : 600;
    const { page, id } = await pair();
    await page.evaluate(
      async ([id, count]) => {
        for (let i = 0; i < count; i += 200) {
          await Promise.all(Array.from({ length: 200 }, (_, n) => peer.send(id, `number ${i + n + 1}`)));
          while (peer.drafts(id).length > 200) await new Promise((resolve) => setTimeout(resolve, 20));
        }
      },
      [id, count],
    );
    await holds(page, ([id, count]) => client.conversation(id)?.last === count, [id, count]);
    await page.evaluate((id) => client.markRead(id), id);
    await show(page, { scene: "view" });
    await bubble(page, `number ${count}`).waitFor();
    const scrollUp = () =>
      page.locator(".messages").evaluate((list) => {
        list.scrollTop = 0;
        return {
          first: Number(list.querySelector("[data-seq]").dataset.seq),
          messages: list.querySelectorAll("[data-seq]").length,
          elements: list.querySelectorAll("*").length,
        };
      });
    await until(
      "older messages",
      scrollUp,
      ({ first, messages, elements }) => {
        assert.ok(messages <= 200 && elements <= 3_000, `${messages} messages in ${elements} elements`);
        return first <= count - (long ? 2_000 : 250);
      },
      timeout(600_000),
    );
  });

  test("the provider retries a failed token, closes its own client only, and forgets an erased user's text", async () => {
    const { page, id, user } = await pair({ scene: "view" });
    await page.getByLabel("Message", { exact: true }).fill("not sent");
    await page.evaluate(() => {
      globalThis.first = client;
      globalThis.show({ token: undefined, client: peer });
    });
    await page.locator(".chat-bar .title", { hasText: user }).waitFor();
    await holds(page, () => globalThis.first.connection.status === "stopped");
    assert.equal(await page.getByLabel("Message", { exact: true }).inputValue(), "");

    await page.evaluate(() =>
      globalThis.show({ client: undefined, token: () => globalThis.token ?? Promise.reject(new Error("backend down")) }),
    );
    await page.getByText("Couldn’t log in to the chat").waitFor();
    await page.evaluate(
      (token) => {
        globalThis.token = token;
      },
      await tokenOf(user),
    );
    await holds(page, () => document.querySelector("textarea")?.value === "not sent");
    assert.match(devices[0].errors.splice(0).join(), /backend down/);
    assert.notEqual(await page.evaluate(() => peer.connection.status), "stopped");

    await page.evaluate(() => client.logOut({ force: true }));
    await page.getByText("You are logged out of the chat.").waitFor();
    assert.deepEqual(await page.evaluate((id) => Object.keys(localStorage).filter((key) => key.includes(id)), id), []);
  });

  test("the provider says that the token hangs, and opens when it arrives", async () => {
    const page = await newPage();
    await page.evaluate((url) => {
      const late = new Promise((resolve) => {
        globalThis.answer = resolve;
      });
      globalThis.show({ scene: "chat", url, token: () => late });
    }, site.socket);
    await page.getByText("Couldn’t log in to the chat").waitFor();
    await page.evaluate((token) => globalThis.answer(token), await tokenOf("hana"));
    await holds(page, () => globalThis.client?.connection.status === "online");
  });

  test("with the encryption prop, a group can be encrypted", async () => {
    const page = await newPage();
    await page.evaluate((props) => globalThis.show({ ...props, encryption: sdk.encryption() }), {
      scene: "chat",
      url: site.socket,
      token: await tokenOf("dora"),
    });
    await holds(page, () => globalThis.client?.connection.status === "online");
    await page.evaluate(() => client.createGroup("Notes", []).then(() => {}));
    await open(page, "Notes");
    await page.locator(".chat-bar .who").click();
    await page.getByRole("switch", { name: /^End-to-end encryption/ }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Turn on" }).click();
    await holds(page, () => client.conversations()[0].encrypted);
    await write(page, "secret");
    await page.locator("li[data-seq] .bubble", { hasText: "secret" }).waitFor();
  });
});

test("two users chat in examples/react-app, which has at most 15 lines", async (t) => {
  const network = await withLatency(site.parley.port);
  t.after(network.close);
  const entry = at("../../../examples/react-app/src/main.jsx");
  assert.ok(readFileSync(entry, "utf8").trimEnd().split("\n").length <= 15);
  await serve(entry, "React 19", { define: { "import.meta.env.VITE_PARLEY_URL": JSON.stringify(network.socket) } });
  const key = execFileSync(binary, ["key", "create", "app", "--scope", "tokens", "--data", site.parley.data], {
    encoding: "utf8",
    stdio: "pipe",
  }).trim();
  site.routes.set("/chat-token", chatToken(new Parley({ url: network.url, key })));
  const [ann, bob] = [await newPage(`/?user=${uuidOf("ann")}`), await newPage(`/?user=${uuidOf("bob")}`)];
  for (const page of [ann, bob]) await page.getByText("No conversations yet").waitFor();
  await begin(ann, uuidOf("bob"));
  await write(ann, "Hello, Bob");
  await open(bob, uuidOf("ann"));
  await mark(ann, "Hello, Bob", "read");
  await closeDevices();
});

test("an agent takes and answers a customer's ticket in examples/support-inbox", async (t) => {
  const network = await withLatency(site.parley.port);
  t.after(network.close);
  await serve(at("../../../examples/support-inbox/src/main.jsx"), "React 19", {
    define: { "import.meta.env.VITE_PARLEY_URL": JSON.stringify(network.socket) },
  });
  const create = ["key", "create", "desk", "--scope", "tokens,users,conversations", "--data", site.parley.data];
  const key = execFileSync(binary, create, { encoding: "utf8", stdio: "pipe" }).trim();
  const parley = new Parley({ url: network.url, key });
  const backend = withUUIDs(readFileSync(at("../../../examples/support-inbox/backend.js"), "utf8"), ["ann", "maya", "omar"]);
  const { helpDesk } = await import(`data:text/javascript,${encodeURIComponent(backend)}`);
  site.routes.set("/help", await until("the key works", () => helpDesk(parley).catch(() => null), Boolean));
  const customer = await newPage(`/?user=${uuidOf("ann")}`);
  await customer.getByRole("button", { name: "Support" }).click();
  await shows(customer, "No messages yet");
  assert.deepEqual(await (await fetch(`${site.url}/help?user=${uuidOf("maya")}&action=waiting`, { method: "POST" })).json(), []);
  await write(customer, "Where is my order?");
  await customer.locator("li[data-seq] .bubble", { hasText: "Where is my order?" }).waitFor();
  assert.equal((await fetch(`${site.url}/help?user=${uuidOf("ann")}&action=waiting`, { method: "POST" })).status, 403);

  const agent = await newPage(`/?user=${uuidOf("maya")}&inbox`);
  await agent.getByRole("button", { name: "Take “Help for Ann”" }).click();
  await bubble(agent, "Where is my order?").waitFor();
  await write(agent, "It ships today.");
  await bubble(customer, "It ships today.").getByText("Maya from Support").waitFor();
  await agent.getByText("Waiting for an answer: 0").waitFor();
  await closeDevices();
});
