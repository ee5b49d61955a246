// The same few commands for three browsers. Playwright drives only its own builds of Firefox and WebKit, so this uses
// Puppeteer and WebDriver with those of the system.
import { execFileSync } from "node:child_process";
import puppeteer from "puppeteer-core";
import { executablePath, flags } from "../browser.mjs";
import { freePort } from "../server.mjs";
import { late, until } from "../wait.mjs";

const extraPrefsFirefox = {
  "media.navigator.streams.fake": true,
  "media.navigator.permission.disabled": true,
  "network.manage-offline-status": false,
  "ui.primaryPointerCapabilities": 6, // a mouse
  "ui.allPointerCapabilities": 6,
};

/** Each starts a browser on a desktop. Its commands go to the newest tab. */
export const drivers = {
  chromium: ({ env }) => byPuppeteer({ env, executablePath, args: flags, headless: "shell" }),
  firefox: ({ env }) => byPuppeteer({ env, browser: "firefox", executablePath: "/usr/bin/firefox-esr", extraPrefsFirefox }),
  webkit: byWebDriver,
};

async function byPuppeteer(options) {
  const browser = await puppeteer.launch({ ...options, defaultViewport: { width: 1280, height: 800 } });
  const first = await browser.newPage();
  let page = first;
  return {
    version: await browser.version(),
    visit: (url) => page.goto(url, { timeout: late }),
    run: (script, ...args) => page.evaluate(script, ...args),
    clickAt: (x, y) => page.mouse.click(x, y),
    type: (text) => page.keyboard.type(text),
    async press(...keys) {
      for (const key of keys) await page.keyboard.down(key);
      for (const key of keys.toReversed()) await page.keyboard.up(key);
    },
    upload: async (selector, path) => (await page.$(selector)).uploadFile(path),
    resize: (width, height) => page.setViewport({ width, height }),
    screenshot: (path) => page.screenshot({ path }),
    async openTab() {
      page = await browser.newPage();
    },
    async closeTab() {
      await page.close();
      page = first;
      await page.bringToFront();
    },
    close: () => browser.close(),
  };
}

const webDriverKeys = { Enter: "\ue006", Shift: "\ue008", Control: "\ue009", Escape: "\ue00c" };

async function byWebDriver(desktop) {
  const port = await freePort();
  desktop.start("WebKitWebDriver", [`--port=${port}`]);
  let base = `http://127.0.0.1:${port}`;
  async function call(path, body, method = body ? "POST" : "GET") {
    const response = await fetch(base + path, { method, body: JSON.stringify(body), signal: AbortSignal.timeout(late) });
    const { value } = await response.json();
    if (!response.ok) throw new Error(`WebDriver ${path}: ${value.error}: ${value.message}`);
    return value;
  }
  await until("WebKitWebDriver starts", () => call("/status").catch(() => false), Boolean);
  const [binary] = /\/.*\/MiniBrowser$/m.exec(execFileSync("dpkg", ["-S", "MiniBrowser"], { encoding: "utf8" }));
  const args = ["--automation", "--enable-media-stream=true", "--enable-mock-capture-devices=true"];
  const session = await call("/session", { capabilities: { alwaysMatch: { "webkitgtk:browserOptions": { binary, args } } } });
  base += `/session/${session.sessionId}`;
  const first = await call("/window");
  const act = (type, actions) => call("/actions", { actions: [{ type, id: type, actions }] });
  const stroke = (...keys) => [
    ...keys.map((value) => ({ type: "keyDown", value })),
    ...keys.toReversed().map((value) => ({ type: "keyUp", value })),
  ];
  return {
    version: `WebKitGTK/${session.capabilities.browserVersion}`,
    visit: (url) => call("/url", { url }),
    run: (script, ...args) => call("/execute/sync", { script: `return (${script})(...arguments)`, args }),
    clickAt: (x, y) =>
      act("pointer", [
        { type: "pointerMove", x, y },
        { type: "pointerDown", button: 0 },
        { type: "pointerUp", button: 0 },
      ]),
    type: (text) =>
      act(
        "key",
        [...text].flatMap((key) => stroke(key)),
      ),
    async press(...keys) {
      await act("key", stroke(...keys.map((key) => webDriverKeys[key] ?? key)));
      await call("/actions", undefined, "DELETE");
    },
    async upload(selector, path) {
      const [element] = Object.values(await call("/element", { using: "css selector", value: selector }));
      await call(`/element/${element}/value`, { text: path });
    },
    resize: (width, height) => call("/window/rect", { x: 0, y: 0, width, height }),
    // The driver's own screenshots sometimes hang, and so does input to a tab that is not a window.
    screenshot: (path) => execFileSync("scrot", ["--focused", "--overwrite", path], { env: desktop.env }),
    openTab: async () => call("/window", await call("/window/new", { type: "window" })),
    async closeTab() {
      await call("/window", undefined, "DELETE");
      await call("/window", { handle: first });
    },
    close: () => call("", undefined, "DELETE"),
  };
}
