// Keyboard navigation, and axe on the main screens; with LONG=1, on every screen in both themes.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { begin, bubble, Device, launch, logIn, long, longOnly, menu, message, open, row, title, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob;

before(async () => {
  server = await startServer();
  browser = await launch();
  bob = await logIn(browser, server, "bob");
  ann = await logIn(browser, server, "ann");
  await begin(ann.page, "bob");
  for (const text of ["hello", "see https://example.com/", "😀", "a longer one, that may well take more than a line on a phone"]) await write(ann.page, text);
  await open(bob.page, "ann");
  await write(bob.page, "hi ann");
  await menu(ann.page, "New group");
  await ann.page.getByLabel("Group name").fill("Walkers");
  await ann.page.getByLabel("Add people by name").fill("bob");
  await ann.page.keyboard.press("Enter");
  await ann.page.getByRole("button", { name: "Create group" }).click();
  await title(ann.page, "Walkers");
  await write(ann.page, "who walks?");
  await open(bob.page, "Walkers");
  await write(bob.page, "I do");
  await bubble(ann.page, "I do").waitFor();
  await message(ann.page, "I do", "React with ❤️");
  await ann.page.locator(".reaction").waitFor();
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** screens are shown one after the other; each leaves the page as it was. */
const screens = {
  "a conversation": async (page, look) => { await open(page, "bob"); await look(); },
  "a group and its details": async (page, look) => {
    await open(page, "Walkers");
    await page.locator(".chat-bar .who").click();
    await page.getByText("2 members").waitFor();
    await look();
    await page.keyboard.press("Escape");
  },
  "who has read": async (page, look) => {
    await bubble(page, "who walks?").getByRole("button").click();
    await page.locator(".read-by").waitFor();
    await look();
  },
  "the menu of a message": async (page, look) => {
    await bubble(page, "I do").click({ button: "right" });
    await look();
    await page.getByRole("menuitem", { name: "More emoji" }).click();
    await page.getByRole("button", { name: "grinning face", exact: true }).waitFor();
    await look();
    await page.keyboard.press("Escape");
  },
  "an answer, with somebody to mention": async (page, look) => {
    await message(page, "I do", "Reply");
    await page.getByLabel("Message", { exact: true }).fill("@");
    await page.getByRole("listbox").waitFor();
    await look();
    await page.getByLabel("Message", { exact: true }).fill("");
    await page.keyboard.press("Escape");
  },
  "deleting": (page, look) => dialog(page, () => message(page, "who walks?", "Delete"), look),
  "what members may do": (page, look) => details(page, "Member permissions", look),
  "invitations": (page, look) => details(page, "Invite via link", look),
  "the picture and description": (page, look) => details(page, "Add picture and description", look),
  "a report": (page, look) => details(page, "Report", look),
  "the menu": async (page, look) => {
    await page.getByRole("button", { name: "Menu", exact: true }).click();
    await look();
    await page.keyboard.press("Escape");
  },
  "a new conversation": (page, look) => dialog(page, () => page.getByRole("button", { name: "New conversation" }).click(), look),
  "a new group": (page, look) => dialog(page, () => menu(page, "New group"), look),
  "the profile": (page, look) => dialog(page, () => menu(page, "Your profile"), look),
  "the devices": (page, look) => dialog(page, () => menu(page, "Your devices"), look),
  "notifications": (page, look) => dialog(page, () => menu(page, "Notifications"), look),
  "logging out": (page, look) => dialog(page, () => menu(page, "Log out"), look),
  "nothing found": async (page, look) => {
    await page.getByLabel("Search conversations").fill("zzz");
    await look();
    await page.getByLabel("Search conversations").press("Escape"); // a closed dialog may have taken the focus back
    await until("the search ends", () => page.getByLabel("Search conversations").inputValue(), (v) => v === "");
  },
  "nothing open": async (page, look) => {
    await page.locator(".messages").focus();
    await page.keyboard.press("Escape");
    await page.getByText("Select a conversation").waitFor();
    await look();
  },
};

const inShortForm = new Set(["a conversation", "a group and its details", "the menu of a message", "a new group", "nothing open"]);

async function details(page, item, look) {
  await page.locator(".chat-bar .who").click();
  await dialog(page, () => page.getByRole("button", { name: item, exact: true }).click(), look);
  await page.keyboard.press("Escape");
}

async function dialog(page, show, look) {
  await show();
  await page.getByRole("dialog").waitFor();
  await look();
  await page.keyboard.press("Escape");
  await until("the dialog closes", () => page.getByRole("dialog").count(), (n) => n === 0);
}

for (const theme of long ? ["light", "dark"] : ["light"]) {
  test(`axe finds nothing, ${theme}`, async (t) => {
    await ann.page.emulateMedia({ colorScheme: theme });
    for (const [name, show] of Object.entries(screens)) {
      await t.test(name, inShortForm.has(name) ? {} : longOnly, () => show(ann.page, async () => assert.deepEqual(await violations(ann.page), [])));
    }
    await t.test("the login", longOnly, async () => {
      const nobody = await Device.open(browser, server, { colorScheme: theme });
      await nobody.page.getByLabel("Name", { exact: true }).waitFor();
      assert.deepEqual(await violations(nobody.page), []);
      await nobody.page.getByRole("button", { name: "Log in with a token" }).click();
      assert.deepEqual(await violations(nobody.page), []);
      await nobody.close();
    });
    await t.test("a phone", longOnly, async () => {
      const phone = await logIn(browser, server, "bob", { viewport: { width: 390, height: 844 }, colorScheme: theme, hasTouch: true, isMobile: true });
      assert.deepEqual(await violations(phone.page), []);
      await open(phone.page, "Walkers");
      await bubble(phone.page, "I do").waitFor();
      assert.deepEqual(await violations(phone.page), []);
      await phone.close();
    });
  });
}

test("a keyboard goes everywhere", async () => {
  const { page } = ann;
  await page.keyboard.press("Control+k");
  await page.keyboard.type("bob");
  await page.keyboard.press("ArrowDown");
  await until("the first row has the focus", () => page.evaluate(() => document.activeElement.dataset.id !== undefined), (is) => is);
  await page.keyboard.press("Enter");
  await title(page, "bob");
  await until("the field has the focus", () => page.evaluate(() => document.activeElement.getAttribute("aria-label")), (l) => l === "Message");
  await page.getByLabel("Search conversations").fill("");
  await page.keyboard.press("Alt+ArrowUp");
  await title(page, "Walkers");
  await until("the field has the focus", () => page.evaluate(() => document.activeElement.getAttribute("aria-label")), (l) => l === "Message");
  await row(page, "Walkers").focus();
  await page.keyboard.press("ArrowDown");
  await until("the next row has the focus", () => page.evaluate(() => document.activeElement.querySelector(".name")?.textContent), (name) => name === "bob");
  await page.keyboard.press("Escape");
  await page.getByText("Select a conversation").waitFor();
  await page.getByRole("button", { name: "Menu", exact: true }).focus();
  await page.keyboard.press("Enter");
  await page.keyboard.press("ArrowDown");
  await until("the next item has the focus", () => page.evaluate(() => document.activeElement.textContent), (text) => text === "New channel");
  await page.keyboard.press("Escape");
  await until("the button has it again", () => page.evaluate(() => document.activeElement.getAttribute("aria-label")), (l) => l === "Menu");
});
