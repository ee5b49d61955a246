// What a user does in the messenger, with the commands of drivers.mjs.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { until } from "../wait.mjs";

/** Runs in the page. Returns the middle of the last visible match with a text or label; for a click, only if it is still and uncovered. */
function locate(selector, text, forClick) {
  const fits = (e) => e.getClientRects().length > 0 && (e.getAttribute("aria-label") === text || e.textContent.includes(text));
  const element = [...document.querySelectorAll(selector)].findLast(fits);
  if (!element || !forClick) return !!element;
  element.scrollIntoView({ block: "nearest" });
  const { left, top, width, height } = element.getBoundingClientRect();
  const point = [Math.round(left + width / 2), Math.round(top + height / 2)];
  const moving = document.getAnimations().some((a) => a.playState === "running" && a.effect.target.contains(element));
  return !moving && !element.disabled && element.contains(document.elementFromPoint(...point)) && point;
}

/** Runs in the page. Lists the elements with a horizontal scrollbar. */
function sideways() {
  const scrolls = (e) => e === document.documentElement || /auto|scroll/.test(getComputedStyle(e).overflowX);
  return [...document.querySelectorAll("*")].filter((e) => scrolls(e) && e.scrollWidth > e.clientWidth).map((e) => e.className);
}

/** A user who is named after their browser. */
export class User {
  constructor(name, browser) {
    Object.assign(this, { name, browser });
  }

  /** Waits until a script's result is truthy. */
  waitFor(what, script, ...args) {
    return until(`${this.name}: ${what}`, () => this.browser.run(script, ...args), Boolean);
  }

  see(selector, text = "") {
    return this.waitFor(`${selector} shows "${text}"`, locate, selector, text, false);
  }

  async click(text, selector = "button") {
    const place = () => this.waitFor(`${selector} "${text}" can be clicked`, locate, selector, text, true);
    const twice = async () => {
      const before = await place();
      await new Promise((later) => setTimeout(later, 200)); // a resize or a picture that loads may still move it
      return [before, await place()];
    };
    const [at] = await until(`${selector} "${text}" holds still`, twice, ([a, b]) => String(a) === String(b));
    await this.browser.clickAt(...at);
  }

  async enter(selector, text) {
    await this.click("", selector);
    await this.browser.type(text);
    await this.browser.press("Enter");
  }

  async open(chat) {
    await this.click(chat, ".conversation .name");
    await this.see(".chat-bar .title", chat);
  }

  async reload() {
    await this.browser.run(() => {
      globalThis.unloading = true;
      setTimeout(() => location.reload(), 50);
    });
    const loaded = () => this.browser.run(() => !globalThis.unloading && !!document.querySelector(".conversation")).catch(String);
    await until(`${this.name}: the chats return after a reload`, loaded, (result) => result === true);
  }

  /** Checks the layout at both sizes. With SCREENSHOTS, it saves each in both themes to that directory. */
  async look(scene) {
    const directory = process.env.SCREENSHOTS;
    for (const [size, width] of Object.entries({ phone: 390, desktop: 1280 })) {
      await this.browser.resize(width, 800);
      await this.waitFor("the window is resized", (phone) => phone === innerWidth < 560, size === "phone");
      for (const theme of directory ? ["dark", "light"] : []) {
        await this.browser.run((theme) => document.querySelector(".parley").setAttribute("data-theme", theme), theme);
        await this.browser.run(() => new Promise((faded) => setTimeout(faded, 400)));
        mkdirSync(directory, { recursive: true });
        await this.browser.screenshot(join(directory, `${scene}-${this.name}-${size}-${theme}.png`));
      }
      assert.deepEqual(await this.browser.run(sideways), [], `horizontal scrollbars in ${scene} at ${size} size`);
    }
  }
}
