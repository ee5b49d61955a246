// Finding one's way in history, the list and threads, by mouse, touch and keyboard. The short form uses only the mouse, and no axe.
// SCREENSHOTS names a directory for pictures.
import assert from "node:assert/strict";
import { violations } from "./axe.mjs";
import { encrypt, expectToast, launch, logIn, long, longOnly, makeGroup, message, online, open, row, title, write } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { details } from "./keys.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, admin;

before(async () => {
  server = await startServer();
  browser = await launch();
  admin = await backendOf(server);
  await admin("POST /users", { users: [{ user: "daniel", name: "Daniel Okafor-Lindqvist" }] });
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const gone = (locator) => locator.waitFor({ state: "detached" });
const button = (within, name) => within.getByRole("button", { name, exact: true });
const said = (page, text) => page.locator("li[data-seq]", { hasText: text });
const panel = (page) => page.getByRole("region", { name: "Thread", exact: true });
const topOf = async (locator) => (await locator.boundingBox()).y;

function inView(locator) {
  const shown = (e) => {
    const [own, view] = [e.getBoundingClientRect(), e.closest(".messages")?.getBoundingClientRect()];
    return own.height > 0 && own.top >= view.top && own.bottom <= view.bottom;
  };
  return until(`${locator} is in view`, () => locator.evaluate(shown), Boolean);
}

/** Moves the focus to an element with the keys that a user has: arrows within a list or menu, and otherwise Tab. */
async function reach(locator) {
  const nextKey = (target) => {
    const now = document.activeElement;
    if (now === target) return "";
    const back = now.compareDocumentPosition(target) & Node.DOCUMENT_POSITION_PRECEDING;
    const arrows = target.closest(".menu, .rows > ul, .messages")?.contains(now) && !target.closest("li")?.contains(now);
    return arrows ? (back ? "ArrowUp" : "ArrowDown") : back ? "Shift+Tab" : "Tab";
  };
  for (let presses = 0; presses < 100; presses++) {
    const key = await locator.evaluate(nextKey);
    if (!key) return;
    await locator.page().keyboard.press(key);
  }
  assert.fail(`the keyboard does not reach ${locator}`);
}

const inputs = {
  mouse: { press: (on) => on.click(), menu: (on) => on.click({ button: "right", position: { x: 60, y: 20 } }) },
  touch: {
    options: { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true },
    press: (on) => on.tap(),
    async menu(on) {
      const { x, y } = await on.boundingBox();
      const session = await on.page().context().newCDPSession(on.page());
      await session.send("Input.dispatchTouchEvent", { type: "touchStart", touchPoints: [{ x: x + 60, y: y + 20 }] });
      await on.page().getByRole("menu").waitFor();
      await session.send("Input.dispatchTouchEvent", { type: "touchCancel", touchPoints: [] });
    },
  },
  keyboard: {
    press: (on) => reach(on).then(() => on.page().keyboard.press("Enter")),
    menu: (on) => reach(on).then(() => on.page().keyboard.press("ContextMenu")),
  },
};

test("a link that is followed while the page starts opens its chat", async () => {
  const device = await logIn(browser, server, "early", { serviceWorkers: "block" });
  const { id } = await admin("POST /conversations", { as: "early", kind: "group", title: "Linked", members: ["daniel"] });
  await device.page.addInitScript((id) => {
    new MutationObserver((_, observer) => {
      if (document.querySelector("h1")?.textContent !== "Chats") return;
      observer.disconnect();
      location.hash = id;
    }).observe(document, { childList: true, subtree: true });
  }, id);
  await device.page.reload();
  await title(device.page, "Linked");
  await device.close();
});

for (const [user, { options, press, menu }] of Object.entries(inputs)) {
  let device, page;
  const choose = (name) => press(page.getByRole("menuitem", { name, exact: true }));
  const enter = (name) => press(row(page, name)).then(() => title(page, name));
  const leave = () =>
    (user === "touch" ? press(button(page, "Back to chats")) : page.keyboard.press("Escape")).then(() => gone(page.locator(".chat-bar")));

  function check(name, run, form = user === "mouse" ? {} : longOnly) {
    test(`${user}: ${name}`, form, async () => {
      const permissions = ["clipboard-read", "clipboard-write"];
      if (device) await page.goto(server.url).then(() => online(page));
      device ??= await logIn(browser, server, user, {
        locale: "en-US",
        timezoneId: "America/Los_Angeles",
        serviceWorkers: "block",
        permissions,
        ...options,
      });
      page = device.page;
      await run();
      assert.deepEqual(device.errors, []);
    });
  }

  async function review(name) {
    for (const colorScheme of long && user !== "keyboard" ? ["dark", "light"] : []) {
      await page.emulateMedia({ colorScheme });
      if (process.env.SCREENSHOTS) await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-${user}-${colorScheme}.png` });
      assert.deepEqual(await violations(page), []);
    }
  }

  /** Creates a group with imported notes: 30 on each evening from 1 May 2021 on, when it is already the next day in UTC. */
  async function group(name, notes = 0) {
    const { id } = await admin("POST /conversations", { as: user, kind: "group", title: name, members: ["daniel"] });
    const call = (route, body) => admin(route.replace(" ", ` /conversations/${id}/`), body);
    const note = (_, i) => ({ from: "daniel", text: `Note ${i}.`, at: new Date(Date.UTC(2021, 4, 2 + Math.floor(i / 30), 4, i % 30)) });
    if (notes) await call("POST messages", { after: 1, messages: Array.from({ length: notes }, note) });
    return { id, call, send: async (text, more) => (await call("POST send", { from: "daniel", text, ...more })).seq };
  }

  check("a jump to a date, the floating date, and the kept place", async () => {
    const { send } = await group("Diary", 180);
    await row(page, "Diary").getByText("Note 179.").waitFor();
    await enter("Diary");
    await press(button(page, "Conversation menu"));
    await choose("Jump to date");
    await page.getByLabel("Date", { exact: true }).fill("2021-05-04");
    await review("date");
    await press(button(page, "Jump"));
    await inView(said(page, "Note 90."));
    await button(page, "May 3, 2021").waitFor();
    await review("floating");
    const top = await topOf(said(page, "Note 90."));
    await leave();
    await send("Meanwhile");
    await enter("Diary");
    await until(
      "the place is kept",
      () => topOf(said(page, "Note 90.")),
      (now) => Math.abs(now - top) < 3,
    );
    await press(button(page, "May 3, 2021"));
    await press(button(page, "First message"));
    await inView(said(page, "Note 0."));
    await press(button(page, /^Jump to latest/));
    await inView(said(page, "Meanwhile"));
    await gone(page.locator(".floating-day"));
  });

  check(
    "switching chats keeps the place, and a US time has no leading zero",
    async () => {
      const { call } = await group("Log", 30);
      await call(`PUT members/${user}/marks`, { read: 31 });
      await row(page, "Log").filter({ hasText: "Note 29.", hasNotText: "unread" }).waitFor();
      await group("Other");
      await enter("Log");
      await inView(said(page, "Note 29."));
      await page.locator(".messages").evaluate(
        (e) =>
          new Promise((done) => {
            // A render before the browser's own event would return the list to its end.
            e.dispatchEvent(new Event("scroll"));
            e.scrollTop = 0;
            e.dispatchEvent(new Event("scroll"));
            requestAnimationFrame(done);
          }),
      );
      if (user === "touch") await leave();
      await enter("Other");
      if (user === "touch") await leave();
      await enter("Log");
      await inView(said(page, "Note 1."));
      assert.match(await said(page, "Note 1.").locator("time").textContent(), /^9:01\sPM$/);
    },
    longOnly,
  );

  check(
    "a jump to each unread mention",
    async () => {
      const { send } = await group("Busy");
      for (const text of ["First call", "Second call"]) {
        for (let i = 0; i < 12; i++) await send("A\nlong\nstory\nin\nlines");
        await send(text, { mentions: [user] });
      }
      await row(page, "Busy").getByText("Second call").waitFor();
      await enter("Busy");
      await button(page, "Jump to next mention").waitFor();
      await review("mention");
      await press(button(page, "Jump to next mention"));
      await inView(said(page, "First call"));
      await button(page, /^Jump to latest message, (\d|1[0-3]) unread/).waitFor();
      await press(button(page, "Jump to next mention"));
      await inView(said(page, "Second call"));
      await gone(button(page, "Jump to next mention"));
    },
    longOnly,
  );

  check(
    "a link leads to a message, also in a thread, or says that it is unavailable",
    async () => {
      const { id, send } = await group("Links");
      const thread = await send("The address");
      await enter("Links");
      await menu(said(page, "The address"));
      await choose("Copy link");
      const link = await until(
        "the link is copied",
        () => page.evaluate(() => navigator.clipboard.readText()),
        (text) => text.includes(id.replaceAll("-", "")),
      );
      await page.goto("about:blank");
      const reply = await send("Second floor", { thread, thread_only: true });
      await page.goto(link.replace(/\d+$/, reply));
      await inView(said(panel(page), "Second floor"));
      const old = await group("Old", 180);
      await send(`${server.url}/#${old.id.replaceAll("-", "")}/m92`, { thread, thread_only: true });
      await press(panel(page).getByRole("link"));
      await inView(said(page, "Note 90."));
      for (const hash of [`${id}/m999`, `${"7".repeat(32)}/m1`]) {
        await page.reload();
        await expectToast(page, "This message isn’t available.", () => page.goto(`${server.url}/#${hash}`));
      }
    },
    longOnly,
  );

  check("the unread filter, and marking a row as read", async () => {
    const [one, two] = [await group("One"), await group("Two"), await group("Quiet")];
    await one.send("In a thread", { thread: await one.send("Hello"), thread_only: true });
    await two.send("Hi");
    await row(page, "One").locator(".badge", { hasText: "2 unread" }).waitFor();
    await row(page, "Two").locator(".badge").waitFor();
    await press(button(page, "Unread"));
    await gone(row(page, "Quiet"));
    await review("unread");
    await menu(row(page, "One"));
    await choose("Mark as read");
    await gone(row(page, "One"));
    await enter("Two");
    await gone(row(page, "Two").locator(".badge"));
    assert.equal(await row(page, "Two").count(), 1);
    await leave();
    await gone(row(page, "Two"));
    await press(button(page, "All"));
    await row(page, "Quiet").waitFor();
  });

  check("a row reports a reaction, also one from while the page was closed", async () => {
    const { call, send } = await group("Lunch");
    const seq = await send("Soup?", { from: user });
    await send("Or rice?", { from: user });
    await enter("Lunch");
    await said(page, "Soup?").waitFor();
    await leave();
    const react = (emoji) => call(`PUT messages/${seq}/reactions/daniel`, { emoji });
    await react("👍");
    await row(page, "Lunch").getByText("reacted 👍 to “Soup?”").waitFor();
    await review("reaction");
    await page.goto("about:blank");
    await react("🎉");
    await page.goto(server.url);
    await row(page, "Lunch").getByText("reacted 🎉").waitFor();
    await send("Soup it is");
    await row(page, "Lunch").getByText("Soup it is").waitFor();
    await react("👍");
    await row(page, "Lunch").getByText("new reaction").waitFor();
  });

  check("the list of threads has read ones, with their newest replies", async () => {
    const { send } = await group("Trip");
    const thread = await send("Who drives?");
    await send("I can", { from: user, thread, thread_only: true });
    await press(button(page, "Threads"));
    await button(page, /Who drives\?.*I can.*1 reply$/).waitFor();
    await send("Thank you", { thread, thread_only: true });
    const listed = button(page, /Who drives\?.*Thank you.*2 replies/);
    await listed.waitFor();
    await review("threads");
    await press(listed);
    await said(panel(page), "Thank you").waitFor();
  });

  check(
    "a reload keeps a thread open, and a closed one closed",
    async () => {
      const { send } = await group("Tickets");
      await send("Row seven", { thread: await send("Which seats?"), thread_only: true });
      await row(page, "Tickets").getByText("Row seven").waitFor();
      await press(row(page, "Tickets"));
      await panel(page).waitFor();
      await page.reload();
      await said(panel(page), "Row seven").waitFor();
      await press(button(page, "Close thread"));
      await page.waitForFunction(() => !history.state.thread);
      await page.reload();
      await title(page, "Tickets");
      assert.equal(await panel(page).count(), 0);
    },
    longOnly,
  );

  check("a sender's profile leads to a direct chat", async () => {
    await (await group("Team")).send("Ask me");
    await enter("Team");
    await press(button(page, "Daniel Okafor-Lindqvist"));
    await page.getByRole("dialog", { name: "Profile" }).waitFor();
    await review("profile");
    await press(button(page, "Message Daniel Okafor-Lindqvist"));
    await title(page, "Daniel");
  });

  check(
    "the permissions dialog sets who pins",
    async () => {
      const { id } = await group("Rules");
      await enter("Rules");
      await press(page.locator("button.who"));
      await press(button(page, /^Member permissions/));
      const pins = (checked) => page.getByRole("switch", { name: /^Pin messages/, checked });
      await press(pins(false));
      await pins(true).waitFor();
      assert.equal((await admin(`GET /conversations/${id}`)).controls.permissions.pin, "member");
      await press(pins(true));
      await pins(false).waitFor();
      await review("permissions");
    },
    longOnly,
  );

  check(
    "the button for unread threads covers nothing",
    async () => {
      const { send } = await group("Plans", 30);
      await send("Later", { thread: 2, thread_only: true });
      await send("Ok");
      await row(page, "Plans").getByText("Ok", { exact: true }).waitFor();
      await enter("Plans");
      const { y, height } = await button(page, "1 unread thread").boundingBox();
      assert.ok(y + height <= (await topOf(page.locator(".messages"))));
      await review("next-thread");
      await press(button(page, "1 unread thread"));
      await said(panel(page), "Later").waitFor();
    },
    longOnly,
  );

  if (user === "keyboard") continue;

  check(
    "a row cuts no sender's name beside empty space",
    async () => {
      await (await group("Short")).send("Ok");
      assert.ok(
        await row(page, "Short")
          .locator(".by")
          .evaluate((e) => e.scrollWidth <= e.clientWidth),
      );
    },
    longOnly,
  );

  check(
    "a freeze ends typing",
    async () => {
      const { call } = await group("Closing");
      await enter("Closing");
      const typing = () => page.getByText(/is typing/).count();
      await until("Daniel types", () => call("POST typing", { from: "daniel" }).then(typing), Boolean);
      await call("PATCH controls", { frozen: true });
      await page.locator(".composer.closed").waitFor();
      assert.equal(await typing(), 0);
    },
    longOnly,
  );
}

test("an encrypted group has the sign for reactions and the list of threads, which also works offline", longOnly, async () => {
  const [{ page: ann }, { page: bob }] = [await logIn(browser, server, "ann"), await logIn(browser, server, "bob")];
  await makeGroup(ann, "Secret", "bob");
  await details(ann);
  await encrypt(ann);
  await open(bob, "Secret");
  await write(ann, "Which cake?");
  await message(bob, "Which cake?", "Reply in thread");
  await panel(bob).getByRole("textbox").fill("Lemon");
  await bob.keyboard.press("Enter");
  await button(ann, "Threads").click();
  await button(ann, /Which cake\?.*Lemon/).click();
  await said(panel(ann), "Lemon").locator(".bubble").click({ button: "right" });
  await ann.getByRole("menu").getByText("👍").click();
  await row(bob, "Secret").getByText("reacted 👍 to “Lemon”").waitFor();
  await server.kill();
  await ann.getByText("Some threads couldn’t be loaded.").waitFor();
  await button(ann, /Which cake\?.*Lemon/).waitFor();
});
