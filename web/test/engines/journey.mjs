// One journey in Chromium, Firefox and WebKit, whose users share their groups. The steps build on each other.
// BROWSERS=firefox,webkit chooses browsers, and SCREENSHOTS names a directory for pictures.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { photo } from "../browser.mjs";
import { startServer } from "../server.mjs";
import { startDesktop } from "./desktop.mjs";
import { drivers } from "./drivers.mjs";
import { User } from "./user.mjs";

const names = process.env.BROWSERS?.split(",") ?? Object.keys(drivers);
for (const name of names) assert.ok(name in drivers, `BROWSERS has "${name}"; the browsers are ${Object.keys(drivers).join(", ")}`);
const users = [];
const input = ".chat textarea";
const stored = "li[data-seq]";
let desktop, server;
let failed = false;

before(async () => {
  desktop = await startDesktop();
  server = await startServer();
  for (const name of names) users.push(new User(name, await drivers[name](desktop)));
  console.log(users.map((user) => user.browser.version).join(", "));
});

after(async () => {
  await Promise.allSettled(users.map((user) => user.browser.close()));
  await server?.stop();
  desktop?.stop();
});

/** Adds a test that each user takes in turn. */
function step(title, run) {
  for (const [i, name] of names.entries()) {
    test(`${name}: ${title}`, async (t) => {
      if (failed) return t.skip("an earlier step failed");
      await run(users[i], users[i].browser).catch(async (error) => {
        failed = !(error instanceof assert.AssertionError); // after a time-out, the later steps would each wait for theirs
        t.diagnostic(await users[i].browser.run(() => JSON.stringify(document.body.innerText)).catch(String));
        throw error;
      });
    });
  }
}

const allSee = (selector, text) => Promise.all(users.map((user) => user.see(selector, text)));
const allOpen = (chat) => Promise.all(users.map((user) => user.open(chat)));
const groupOf = (user) => `trip of ${user.name}`;

step("signs in", async (user, browser) => {
  await browser.resize(1280, 800);
  await browser.visit(server.url);
  await user.enter("form input.input", user.name);
  await user.see("h1", "Chats");
});

step("creates a group, and reloads", async (user, browser) => {
  await user.click("Menu");
  await user.click("New group", "[role=menuitem]");
  await user.click("", "dialog [data-first]");
  await browser.type(groupOf(user));
  for (const other of names.filter((name) => name !== user.name)) await user.enter(".picker input", other);
  await user.look("new-group");
  await user.click("Create group");
  await user.see(".chat-bar .title", groupOf(user));
  await user.reload();
});

step("writes a list with bold text and an emoji", async (user, browser) => {
  await allOpen(groupOf(user));
  await user.click("", `${input}[data-aids]`);
  await browser.type("- boots");
  await browser.press("Control", "b");
  await browser.press("Control", "b");
  await browser.press("Shift", "Enter");
  await browser.type("[x] map :thumb");
  await user.click("thumbs up", "[role=option]");
  assert.equal(await browser.run(() => document.activeElement.value), "- *boots*\n- [x] map 👍");
  await browser.press("Enter");
  await allSee(`${stored} strong`, "boots");
});

step("replies in a thread", async (user, browser) => {
  await allOpen(groupOf(user));
  await user.see(`${stored} strong`, "boots");
  await browser.run(() => Object.assign(document.querySelector("li[data-seq]:has(strong)"), { tabIndex: -1 }).focus());
  await browser.press("Enter");
  await user.click("Reply in thread", "[role=menuitem]");
  await user.enter(".thread textarea", "and a tent");
  await allSee(".thread-summary", "1 reply");
  await user.look("thread");
  await user.click("", ".thread-close");
});

step("sends a photo", async (user, browser) => {
  await allOpen(groupOf(user));
  const path = join(desktop.home, "lake.jpg");
  writeFileSync(path, (await photo({ evaluate: browser.run }, 900, 600)).buffer);
  await browser.upload(".chat .composer input[type=file]", path);
  await user.click("Send", "dialog .primary");
  const arrived = () => [...document.querySelectorAll("li[data-seq] .pictures img")].some((image) => image.naturalWidth === 900);
  for (const reader of users) await reader.waitFor("the photo arrives", arrived);
});

async function recordAndPlay(user) {
  const notes = await user.browser.run(() => document.querySelectorAll("li[data-seq] audio").length);
  await user.click("Record a voice message");
  await user.waitFor("3 s are recorded", () => document.querySelector("[role=timer]")?.textContent >= "0:03");
  await user.click("Send", ".recorder button");
  const listen = async (listener) => {
    await listener.waitFor(
      "the note arrives",
      (index) => {
        const audio = document.querySelectorAll("li[data-seq] audio")[index];
        globalThis.heard = null;
        audio?.addEventListener("pause", () => {
          globalThis.heard ??= { played: audio.currentTime, recorded: Number(audio.parentElement.querySelector("input").max) };
        });
        return !!audio;
      },
      notes,
    );
    await listener.click("Play voice message");
    const { played, recorded } = await listener.waitFor("the note ends", () => globalThis.heard);
    return played > recorded - 1 ? [] : [`${listener.name} played ${played} of ${recorded} seconds`];
  };
  assert.deepEqual((await Promise.all(users.map(listen))).flat(), []);
}

step("records a voice message, which plays to its end everywhere", async (user) => {
  await allOpen(groupOf(user));
  await recordAndPlay(user);
});

step("turns on encryption, writes and records", async (user) => {
  await allOpen(groupOf(user));
  await user.click("", ".chat-bar .who");
  await user.click("End-to-end encryption", "[role=switch]");
  await user.click("Turn on", "dialog button");
  await user.see(".system", "You turned on end-to-end encryption");
  await user.click("Close details");
  await user.enter(input, "a secret");
  await allSee(stored, "a secret");
  await recordAndPlay(user);
  await user.look("chat");
});

step("writes in a second tab", async (user, browser) => {
  await allOpen(groupOf(user));
  await browser.openTab();
  await browser.visit(`${server.url}/#chats`);
  await user.open(groupOf(user));
  await user.enter(input, "second tab");
  await user.see(stored, "second tab");
  await browser.closeTab();
  await allSee(stored, "second tab");
});

step("reloads while the server is down, and sends when it is back", async (user) => {
  await allOpen(groupOf(user));
  await user.waitFor("the service worker is active", () => !!navigator.serviceWorker.controller);
  await server.kill();
  await user.enter(input, "offline");
  await user.see("[data-mark=queued]");
  await user.reload();
  await user.see(stored, "a secret");
  await server.start();
  await allSee(stored, "offline");
});
