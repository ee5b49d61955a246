// A real Chromium, and what people do in it.
import { existsSync } from "node:fs";
import { chromium } from "playwright-core";
import { late, until } from "./wait.mjs";

export const flags = [
  "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
  "--disable-background-networking", "--disable-component-update", "--disable-sync",
  "--disable-software-rasterizer", // the messenger needs no WebGL, and emulating a GPU is expensive
  "--use-fake-device-for-media-stream=device-count=0", "--use-fake-ui-for-media-stream", // a microphone, and no camera
];

/** long selects the long form of the tests: full sizes, both themes and more rounds. */
export const long = process.env.LONG === "1";

/** searching selects the sizes and repeats of `make test-long`. */
export const searching = process.env.PARLEY_SEARCH === "1";

/** longOnly is the option of a test that is too expensive for the short form. */
export const longOnly = { skip: !long && "runs with LONG=1" };

// The headless shell has no browser UI to draw, so it needs much less CPU than full Chromium.
const shell = "/usr/bin/chromium-headless-shell";
export const executablePath = process.env.CHROMIUM ?? (existsSync(shell) ? shell : "/usr/bin/chromium");

let shared;

/** shareBrowser starts the browser that every later launch uses. */
export async function shareBrowser() {
  shared = await launch();
  return shared;
}

/** launch starts a browser, or returns a view of the shared one whose close affects only what it opened. */
export async function launch() {
  if (!shared) {
    const browser = await chromium.launch({ executablePath, args: flags, timeout: late });
    return browser.on("context", (context) => context.setDefaultTimeout(late));
  }
  const opened = [];
  const track = (thing) => { opened.push(thing); return thing; };
  return {
    newContext: (options) => shared.newContext(options).then(track),
    newPage: (options) => shared.newPage(options).then(track),
    close: () => Promise.all(opened.map((thing) => thing.close())),
  };
}

/** Device is one browser of a user: storage of its own, and tabs. */
export class Device {
  static async open(browser, server, options = {}) {
    const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, locale: "en-GB", reducedMotion: "reduce", ...options });
    const d = new Device(context, server);
    d.page = await d.tab();
    return d;
  }

  constructor(context, server) {
    Object.assign(this, { context, server, errors: [] });
  }

  /** tab opens one more tab of the browser. Whatever a page complains about is kept. */
  async tab(hash = "") {
    const page = await this.context.newPage();
    page.on("pageerror", (e) => this.errors.push(String(e)));
    page.on("console", (m) => { if (m.type() === "error" && !/WebSocket|ERR_|Failed to load resource|\?probe.*CORS/.test(m.text())) this.errors.push(m.text()); });
    await page.goto(`${this.server.url}/${hash}`);
    return page;
  }

  /** sameUserTab opens a tab by a link, which keeps the browser's demo user even if they have another tab open. */
  sameUserTab() {
    return this.tab("#chats");
  }

  close() {
    return this.context.close();
  }
}

/** logIn opens a browser and logs a demo user in. */
export async function logIn(browser, server, user, options) {
  const d = await Device.open(browser, server, options);
  d.user = user;
  await d.page.getByLabel("Name", { exact: true }).fill(user);
  await d.page.getByRole("button", { name: "Log in", exact: true }).click();
  await d.page.getByRole("heading", { name: "Chats" }).waitFor();
  await online(d.page);
  return d;
}

/** online waits until the list is in step with the server. */
export const online = (page) => page.waitForFunction(() => !document.querySelector(".banner, .skeleton-row"), null, { polling: 50, timeout: late });

/** reconnect waits for the offline banner to go, and clicks "Retry now" to skip the client's backoff. */
export const reconnect = (page) => page.waitForFunction(() => {
  [...document.querySelectorAll(".banner button")].find((b) => b.textContent === "Retry now")?.click();
  return !document.querySelector(".banner, .skeleton-row");
}, null, { polling: 200, timeout: late });

/** installed waits for the service worker. A server that is killed earlier can fail its download, which the page reports as an error. */
export const installed = (page) => until("the service worker is active", () => page.evaluate(async () => !!(await navigator.serviceWorker.getRegistration())?.active), Boolean);

/** hasFocus waits until an element has the focus. Components take it a frame after they appear. */
export const hasFocus = (locator) => locator.and(locator.page().locator(":focus")).waitFor();

/** begin begins a direct conversation. */
export async function begin(page, user) {
  await page.getByRole("button", { name: "New conversation" }).first().click();
  await page.getByLabel("Recipient").fill(user);
  await page.keyboard.press("Enter");
  await title(page, user);
}

export const title = (page, text) => page.locator(".chat-bar .title", { hasText: text }).waitFor();

/** open opens a conversation of the list. */
export async function open(page, name) {
  await row(page, name).click();
  await title(page, name);
}

export const row = (page, name) => page.locator(".conversation", { has: page.locator(".name", { hasText: name }) });

/** write sends a message as one does at a keyboard; on a phone Enter only makes a line. */
export async function write(page, text) {
  await page.getByLabel("Message", { exact: true }).fill(text);
  if (await page.evaluate(() => matchMedia("(pointer: coarse)").matches)) await page.getByRole("button", { name: "Send", exact: true }).click();
  else await page.keyboard.press("Enter");
}

/** bubble is the last message of a text; drafts are among them. */
export const bubble = (page, text) => page.locator(".bubble", { hasText: text }).last();

/** mark waits until an own message has come so far: queued, sent, delivered, read, failed. */
export const mark = (page, text, how) => bubble(page, text).locator(`[data-mark="${how}"]`).waitFor({ state: "attached" });

/** texts are the messages shown, in their order, without what stands around them. */
export const texts = (page) => page.locator(".bubble .body").evaluateAll((all) =>
  all.map((p) => [...p.childNodes].filter((n) => !(n instanceof Element && n.matches(".meta"))).map((n) => n.textContent).join("")));

/** expectToast runs an action and waits for its toast, by text or pattern. The page watches for it, because a toast is removed after 5 seconds. */
export async function expectToast(page, text, action) {
  const watch = await page.evaluateHandle((text) => {
    const state = { seen: false };
    new MutationObserver((_, observer) => {
      state.seen = [...document.querySelectorAll(".toast")].some((e) => (text.test?.(e.textContent) ?? e.textContent === text) && e.checkVisibility({ visibilityProperty: true }));
      if (state.seen) observer.disconnect();
    }).observe(document.body, { childList: true, subtree: true });
    return state;
  }, text);
  await action();
  await until(`the toast "${text}"`, () => watch.evaluate((state) => state.seen), Boolean);
}

/** menu chooses from the menu of the list. */
export async function menu(page, item) {
  await page.getByRole("button", { name: "Menu", exact: true }).click();
  await page.getByRole("menuitem", { name: item }).click();
}

/** message chooses from the menu of a message, as the right button shows it. */
export async function message(page, text, item) {
  await bubble(page, text).and(page.locator("li[data-seq] .bubble")).click({ button: "right", position: { x: 6, y: 6 } });
  await page.getByRole("menuitem", { name: item, exact: true }).click();
}

/** makeGroup makes one with others, and leaves it open. */
export async function makeGroup(page, name, ...others) {
  await menu(page, "New group");
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Group name").fill(name);
  for (const other of others) {
    await dialog.getByLabel("Add people by name").fill(other);
    await dialog.getByLabel("Add people by name").press("Enter");
  }
  await dialog.getByRole("button", { name: "Create group" }).click();
  await title(page, name);
}

/** encrypt turns the encryption switch on, and confirms that it is permanent. */
export async function encrypt(page) {
  await page.getByRole("switch", { name: /^End-to-end encryption/ }).click();
  await page.getByRole("dialog", { name: "Turn on end-to-end encryption?" }).getByRole("button", { name: "Turn on" }).click();
}

/** photo is a JPEG that a page has painted: hills at a lake. */
export async function photo(page, width, height, name = "lake.jpg") {
  const base64 = await page.evaluate(([width, height]) => {
    const c = Object.assign(document.createElement("canvas"), { width, height });
    const pen = c.getContext("2d");
    const fill = (from, to, top) => {
      const g = pen.createLinearGradient(0, top, 0, height);
      g.addColorStop(0, from);
      g.addColorStop(1, to);
      pen.fillStyle = g;
    };
    fill("#6fa8dc", "#fbe3b9", 0);
    pen.fillRect(0, 0, width, height);
    pen.fillStyle = "#fff3cf";
    pen.beginPath();
    pen.arc(width * 0.7, height * 0.35, height * 0.07, 0, 7);
    pen.fill();
    for (const [base, high, from, to] of [[0.55, 0.12, "#7d9bb0", "#a9c0c9"], [0.64, 0.08, "#47697a", "#6d8d95"]]) {
      fill(from, to, height * (base - high));
      pen.beginPath();
      pen.moveTo(0, height);
      for (let x = 0; x <= 1.01; x += 0.02) pen.lineTo(x * width, height * (base - high * Math.sin(x * 7 + base * 20) * Math.cos(x * 3)));
      pen.lineTo(width, height);
      pen.fill();
    }
    fill("#5d8ca3", "#24495c", height * 0.7);
    pen.fillRect(0, height * 0.7, width, height);
    return c.toDataURL("image/jpeg", 0.9).split(",")[1];
  }, [width, height]);
  return { name, mimeType: "image/jpeg", buffer: Buffer.from(base64, "base64") };
}
