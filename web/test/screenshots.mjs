// Shows every screen at two widths in both themes, in a world that `parley demo`
// makes, and keeps them in web/screenshots. With words such as "phone dark" it shows those alone.
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { bubble, Device, encrypt, launch, logIn, mark, menu, message, open, photo, reconnect, row, write } from "./browser.mjs";
import { openConsole, reportedGroup } from "./console.mjs";
import { choose, enter, finishLinking, openLinking, showLinkCode } from "./keys.mjs";
import { arabicGroup } from "./languages.mjs";
import { answer, ask } from "./markdown.mjs";
import { createRoom, remarks } from "./room.mjs";
import { startServer } from "./server.mjs";
import { until } from "./wait.mjs";

const out = fileURLToPath(new URL("../screenshots", import.meta.url));

const only = process.argv.slice(2);
const wanted = (...words) => only.length === 0 || only.every((o) => words.includes(o));

const shapes = {
  desktop: { viewport: { width: 1280, height: 800 } },
  phone: { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true },
};

// What the page looks like depends on the system's font. Here it is Inter, if it is
// installed, as one like it is on most systems; see docs/internals/messenger.md.
const font = `:root, .parley { --font: "Parley Emoji", Inter, system-ui, sans-serif; --parley-font: var(--font); }`;

const questions = ["Shall we ship it on Thursday?", "Who writes the notes?", "I do, then", "Anything that is missing?"];

/** screens show one thing each, on the page of the world's main person. */
const screens = {
  list: async (page) => { await page.locator(".conversation").first().waitFor(); },
  unread: async (page, daniel) => {
    for (const text of ["Are you coming tonight?", "Priya brings the cards 🃏", "https://example.org/maps/harbour is where it is"]) await write(daniel, text);
    await row(page, "Daniel").locator(".badge", { hasText: "3" }).waitFor();
    await open(page, "Daniel");
    await page.locator(".unread-line").waitFor();
  },
  chat: async (page, daniel) => {
    await open(page, "Daniel");
    await write(page, "Yes! At eight?");
    await mark(page, "Yes! At eight?", "read");
    await page.waitForTimeout(2500); // typing is passed on once in two seconds
    await daniel.getByLabel("Message", { exact: true }).pressSequentially("Eight is");
    await page.locator(".dots").waitFor();
  },
  group: async (page) => {
    await open(page, "Harbour release");
    await page.locator(".bubble").nth(5).waitFor();
    await page.locator(".chat-bar .who").click();
    await page.getByText(/\d+ members/).waitFor();
  },
  "read-by": async (page) => {
    await page.keyboard.press("Escape");
    const text = questions.shift();
    await write(page, text);
    await bubble(page, text).locator("button [data-mark]").waitFor();
    await bubble(page, text).getByRole("button").click();
    await page.locator(".read-by").waitFor();
  },
  answer: async (page) => {
    await open(page, "Harbour release");
    await page.locator(".message:not(.own) .bubble").last().click({ button: "right", position: { x: 6, y: 6 } });
    await page.getByRole("menuitem", { name: "Reply", exact: true }).click();
    await page.locator(".about").waitFor();
    await page.getByLabel("Message", { exact: true }).fill("I can, if nobody minds. @");
    await page.getByRole("listbox").waitFor();
  },
  "message-menu": async (page) => {
    await open(page, "Harbour release");
    await page.getByLabel("Message", { exact: true }).fill("");
    await page.locator(".message:not(.own) .bubble").last().click({ button: "right", position: { x: 6, y: 6 } });
    await page.getByRole("menu").waitFor();
  },
  emoji: async (page) => {
    await screens["message-menu"](page);
    await page.getByRole("menuitem", { name: "More emoji" }).click();
    await page.getByRole("button", { name: "grinning face", exact: true }).waitFor();
  },
  attach: async (page) => {
    await open(page, "Daniel");
    await page.locator("input[type=file]").setInputFiles(await photo(page, 1600, 1100));
    await page.getByRole("dialog").getByRole("img").first().waitFor();
    await page.getByLabel("Caption").fill("The lake at sunrise");
  },
  photo: async (page) => {
    await screens.attach(page);
    await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
    await mark(page, "The lake at sunrise", "read");
  },
  viewer: async (page) => {
    await open(page, "Daniel");
    await bubble(page, "The lake at sunrise").getByRole("button").first().click();
    await page.getByRole("dialog").waitFor();
  },
  delete: async (page) => {
    await open(page, "Daniel");
    await message(page, "The lake at sunrise", "Delete");
  },
  poll: async (page) => {
    await open(page, "Team offsite");
    await page.locator(".thread-summary").waitFor();
  },
  thread: async (page) => {
    await screens.poll(page);
    await page.locator(".thread-summary").click();
    await bubble(page, "a group ticket").waitFor();
  },
  search: async (page) => {
    await page.getByLabel("Search conversations").fill("train");
    await page.locator(".hit").first().waitFor();
  },
  channel: async (page) => {
    await page.getByLabel("Search conversations").fill("");
    await open(page, "Harbour news");
    await page.locator(".bubble").first().waitFor();
    await page.locator(".chat-bar .who").click();
    await page.locator(".description").waitFor();
  },
  policy: async (page) => { await details(page, "Member permissions"); },
  "slow-mode": async (page) => { await details(page, "Slow mode"); },
  invite: async (page) => {
    await details(page, "Invite via link");
    await page.getByRole("button", { name: "Create invite link" }).click();
    await page.getByRole("button", { name: "Copy link" }).first().waitFor();
  },
  archive: async (page) => {
    await home(page);
    await page.getByRole("button", { name: /^Archive/ }).click();
  },
  menu: async (page) => {
    await home(page);
    await page.getByRole("button", { name: "Back to all chats" }).click();
    await page.getByRole("button", { name: "Menu", exact: true }).click();
  },
  "new-chat": async (page) => {
    await home(page);
    await page.getByRole("button", { name: "New conversation" }).click();
  },
  "new-group": async (page) => {
    await home(page);
    await menu(page, "New group");
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Group name").fill("Cabin weekend");
    await dialog.getByRole("checkbox").nth(1).click();
    await dialog.getByRole("checkbox").nth(3).click();
  },
  profile: async (page) => { await home(page); await menu(page, "Your profile"); await page.getByRole("button", { name: "Upload picture" }).waitFor(); },
  notifications: async (page) => { await home(page); await menu(page, "Notifications"); await page.getByText("Show message previews").waitFor(); },
  devices: async (page) => { await home(page); await menu(page, "Your devices"); await page.getByText("This device").waitFor(); },
};

let rounds = 0;

/** Shows an encrypted group, as its creator and as a member's new device see it. */
async function encrypted(server, browser, options, shot) {
  const suffix = rounds++ || ""; // users without earlier devices
  const [ines, omar] = [await logIn(browser, server, `ines${suffix}`, options), await logIn(browser, server, `omar${suffix}`)];
  const { page } = ines;
  await dress(page);
  await menu(page, "New group");
  await page.getByLabel("Group name").fill("Surprise party");
  await page.getByLabel("Add people by name").fill(omar.user);
  await page.keyboard.press("Enter");
  await encrypt(page);
  await shot(page, "new-encrypted-group");
  await page.getByRole("button", { name: "Create group" }).click();
  await write(page, "Saturday at seven. Not a word to Daniel!");
  await open(omar.page, "Surprise party");
  await bubble(omar.page, "Saturday").waitFor();
  await write(omar.page, "I’ll bring the cake 🎂");
  await bubble(page, "the cake").waitFor();
  const phone = await logIn(browser, server, omar.user, options);
  await page.getByRole("button", { name: /devices changed/ }).waitFor();
  await dress(phone.page);
  await open(phone.page, "Surprise party");
  await write(phone.page, "That’s my new phone");
  await bubble(page, "new phone").waitFor();
  await shot(phone.page, "no-history");
  await shot(page, "devices-changed");
  await link(omar.page, phone.page, shot);
  await page.locator(".chat-bar .who").click();
  await page.getByRole("button", { name: "Options for omar" }).click();
  await page.getByRole("menuitem", { name: "Verify safety number" }).click();
  await page.getByRole("switch", { name: /^Mark as verified/ }).click();
  await page.getByRole("switch", { checked: true }).waitFor();
  await shot(page, "safety-number");
  await page.keyboard.press("Escape");
  await page.locator(".details .verified").waitFor();
  await shot(page, "encrypted");
  await Promise.all([ines, omar, phone].map((d) => d.close()));
}

/** Links a new browser, and turns on the backup there. */
async function link(old, fresh, shot) {
  await home(fresh);
  await shot(fresh, "not-linked");
  const code = await showLinkCode(fresh);
  await shot(fresh, "link-code");
  await openLinking(old);
  await enter(old, "Link a device", code);
  await finishLinking(old, fresh);
  await menu(fresh, "Encrypted backup");
  await fresh.getByText("Backup is off").waitFor();
  await shot(fresh, "backup");
  await choose(fresh, "Encrypted backup", /^Turn on backup/);
  await fresh.getByRole("heading", { name: "Save your recovery code" }).waitFor();
  await shot(fresh, "recovery-code");
}

async function details(page, item) {
  await home(page);
  await open(page, "Harbour release");
  await page.locator(".chat-bar .who").click();
  await page.getByRole("button", { name: item }).click();
  await page.getByRole("dialog").waitFor();
}

/** home closes whatever stands above the list. */
async function home(page) {
  for (let i = 0; i < 4 && (await page.locator("dialog[open], .menu, .panes.reading").count()) > 0; i++) {
    await page.keyboard.press("Escape");
    await page.waitForTimeout(80);
  }
}

async function dress(page) {
  await page.addStyleTag({ content: font });
  await page.evaluate(() => document.fonts.ready);
}

async function main() {
  if (only.length === 0) rmSync(out, { recursive: true, force: true });
  mkdirSync(out, { recursive: true });
  const server = await startServer(["demo", "--users", "24", "--messages", "8000", "--live=false"]);
  const browser = await launch();
  try {
    for (const [shape, size] of Object.entries(shapes)) {
      for (const colorScheme of ["light", "dark"]) {
        const options = { ...size, colorScheme, bypassCSP: true };
        if (wanted(shape, colorScheme)) await one(server, browser, shape, options);
        if (wanted(shape, colorScheme, "arabic")) await arabic(browser, shape, options);
        if (wanted(shape, colorScheme, "room")) await room(browser, shape, options);
        if (wanted(shape, colorScheme, "markdown")) await markdown(browser, shape, options);
        if (wanted(shape, colorScheme, "console")) await consoleReport(browser, shape, options);
      }
    }
  } finally {
    await browser.close();
    await server.stop();
  }
}

async function one(server, browser, shape, options) {
  const shot = async (page, name) => {
    await page.waitForTimeout(250);
    await page.screenshot({ path: join(out, `${name}-${shape}-${options.colorScheme}.png`) });
  };
  const nobody = await Device.open(browser, server, options);
  await dress(nobody.page);
  await nobody.page.getByLabel("Name", { exact: true }).waitFor();
  await shot(nobody.page, "login");
  await nobody.close();
  await encrypted(server, browser, options, shot);

  const maya = await logIn(browser, server, "maya", options);
  const { page } = maya;
  const daniel = await logIn(browser, server, "daniel");
  await open(daniel.page, "Maya");
  await dress(page);
  for (const [name, show] of Object.entries(screens)) {
    await home(page);
    if (name === "read-by") await screens.group(page);
    await show(page, daniel.page);
    await page.locator(".rows").evaluateAll((lists) => lists.forEach((list) => list.scrollTo(0, 0)));
    await shot(page, name);
  }
  await home(page);
  await open(page, "Daniel");
  await daniel.close();
  await server.kill();
  await page.locator(".banner").getByText("No connection").waitFor();
  await write(page, "I am on the train, this will come later");
  await page.locator('.bubble [data-mark="queued"]').waitFor();
  await shot(page, "offline");
  await server.start();
  await reconnect(page);
  await until("it is sent", () => page.locator('.bubble [data-mark="queued"]').count(), (n) => n === 0);

  const other = await logIn(browser, server, "maya");
  await menu(other.page, "Your devices");
  const dialog = other.page.getByRole("dialog", { name: "Your devices" });
  await dialog.locator(".person", { hasText: "online" }).getByRole("button").first().click();
  await other.page.getByRole("dialog", { name: "Log out this device?" }).getByRole("button", { name: "Log out" }).click();
  await page.getByRole("heading", { name: "This device was logged out" }).waitFor();
  await shot(page, "revoked");
  await other.close();
  await maya.close();
}

/** arabic shows a group in a right-to-left layout, on a server of its own. */
async function arabic(browser, shape, options) {
  const server = await startServer();
  try {
    const { reader, writer } = await arabicGroup(browser, server, "ليلى", "سمير", options);
    await dress(reader.page);
    await reader.page.screenshot({ path: join(out, `arabic-${shape}-${options.colorScheme}.png`) });
    await Promise.all([reader.close(), writer.close()]);
  } finally {
    await server.stop();
  }
}

/** room shows a public room and the dialog that bans a sender, on a server of its own. */
async function room(browser, shape, options) {
  const server = await startServer();
  try {
    const { say } = await createRoom(server, "final");
    await say([...remarks, ...remarks.slice(0, 3)]);
    await say(["Welcome to the second half. Please keep it friendly."], "maya");
    await say(["Here we go", "Any changes at half-time?", "Two, both in midfield", "What a pass 👏", "So close!"]);
    const maya = await logIn(browser, server, "maya", options);
    const shoot = (name) => maya.page.screenshot({ path: join(out, `${name}-${shape}-${options.colorScheme}.png`), animations: "disabled" });
    await dress(maya.page);
    await open(maya.page, "Cup final");
    await bubble(maya.page, "So close!").waitFor();
    await maya.page.waitForTimeout(500);
    await shoot("room");
    await message(maya.page, "So close!", "Ban");
    await maya.page.getByRole("dialog").waitFor();
    await shoot("ban");
    await maya.close();
  } finally {
    await server.stop();
  }
}

/** markdown shows an assistant's answer while it streams, on a server of its own. */
async function markdown(browser, shape, options) {
  const server = await startServer();
  try {
    const maya = await logIn(browser, server, "maya", options);
    await dress(maya.page);
    const reply = await ask(server, maya);
    await reply.upTo(answer.indexOf(" attempts**"));
    await maya.page.locator(".markdown strong", { hasText: "five" }).waitFor();
    await maya.page.screenshot({ path: join(out, `markdown-${shape}-${options.colorScheme}.png`), animations: "disabled" });
    await reply.finish();
    await write(maya.page, "And a failed download?");
    await bubble(maya.page, "And a failed download?").locator('[data-mark="sent"]').waitFor();
    await reply.another("Ask for a **new URL** first, because", true);
    await bubble(maya.page, "new URL").waitFor();
    await maya.page.screenshot({ path: join(out, `failed-reply-${shape}-${options.colorScheme}.png`), animations: "disabled" });
    await maya.close();
  } finally {
    await server.stop();
  }
}

/** consoleReport shows a report in the admin console, on a server of its own. */
async function consoleReport(browser, shape, options) {
  const server = await startServer();
  try {
    await reportedGroup(server);
    const { page } = await openConsole(browser, server, options);
    await page.addStyleTag({ content: font });
    await page.getByRole("link", { name: "Report 1" }).click();
    for (const text of ["Harbour market", "Sam Deals", "Is that real?"]) await page.getByText(text).first().waitFor();
    await page.screenshot({ path: join(out, `console-${shape}-${options.colorScheme}.png`) });
    await page.context().close();
  } finally {
    await server.stop();
  }
}

await main();
