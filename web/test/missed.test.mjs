// A user who comes back lands at the first missed message, and only what is on screen counts as read.
import assert from "node:assert/strict";
import { begin, bubble, installed, launch, logIn, mark, open, reconnect, row, write } from "./browser.mjs";
import { sendAll } from "./fill.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob, socket, address;
let connected = true;

before(async () => {
  server = await startServer();
  browser = await launch();
  [ann, bob] = await Promise.all(["ann", "bob"].map((user) => logIn(browser, server, user)));
  await ann.context.routeWebSocket(/\/ws/, (opened) => {
    socket = opened;
    return connected ? opened.connectToServer() : opened.close();
  });
  await installed(ann.page);
  await ann.page.reload();
  await begin(bob.page, "ann");
  await write(bob.page, "hello");
  await open(ann.page, "bob");
  await mark(bob.page, "hello", "read");
  await bob.page.goto(`${server.url}/#chats`);
  address = ann.page.url();
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

/** Returns the conversation's last sequence and Ann's read mark, as Bob sees them. */
async function marks() {
  bob.token ??= server.token("bob");
  const headers = { Authorization: `Bearer ${bob.token}` };
  const { last, peer } = await (await fetch(`${server.url}/v1/conversations/${address.split("#")[1]}`, { headers })).json();
  return { last, read: peer.read };
}

const onScreen = () =>
  ann.page.locator(".messages").evaluate((list) => {
    const view = list.getBoundingClientRect();
    const within = ({ top, bottom }) => top >= view.top && bottom <= view.bottom + 5;
    const rows = [...list.querySelectorAll("li[data-seq], .unread-line")].filter((row) => within(row.getBoundingClientRect()));
    return rows.map((row) => Number(row.dataset.seq) || "line");
  });

const send = (count) =>
  sendAll(
    bob,
    "ann",
    Array.from({ length: count }, (_, i) => `missed ${i + 1}`),
  );

/** Dispatches the scroll events at once, because a render before the next frame would return the list to its end. */
const scrollUp = (pixels) =>
  ann.page.locator(".messages").evaluate((list, pixels) => {
    list.dispatchEvent(new Event("scroll"));
    list.scrollBy(0, -pixels);
    list.dispatchEvent(new Event("scroll"));
  }, pixels);

async function readToTheEnd() {
  await ann.page.locator(".messages").press("End");
  await until("all are read", marks, ({ last, read }) => read === last);
}

async function missAndReturn(count, comeBack) {
  const { last } = await marks();
  await send(count);
  await comeBack();
  const look = async () => ({ ...(await marks()), shown: await onScreen() });
  const { read, shown } = await until("the screen is read", look, ({ read, shown }) => read > last && read >= shown.at(-1));
  await readToTheEnd();
  assert.ok(shown.join().includes(`line,${last + 1},`), `the screen shows ${shown}, but the first missed message is ${last + 1}`);
  assert.equal(read, shown.at(-1));
}

async function disconnect() {
  connected = false;
  await socket.close();
  await ann.page.locator(".banner").waitFor();
}

function connect() {
  connected = true;
  return reconnect(ann.page);
}

const setHidden = (hidden) =>
  ann.page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, hidden);

test("after a reload", async () => {
  await ann.page.goto("about:blank");
  await missAndReturn(100, () => ann.page.goto(address));
});

for (const count of process.env.LONG ? [100, 300, 1_100] : [100]) {
  test(`after a reconnect, with ${count} missed messages`, async () => {
    await disconnect();
    await missAndReturn(count, connect);
  });
}

test("after a click on a notification, with the chat open in a hidden tab", async () => {
  await setHidden(true);
  await missAndReturn(100, async () => {
    await until(
      "all have arrived",
      () => ann.page.title(),
      (title) => title.startsWith("(100)"),
    );
    // A headless browser has no notification to click. This is what the service worker posts before it focuses the tab.
    const data = { type: "open", conversation: address.split("#")[1] };
    await ann.page.evaluate((data) => navigator.serviceWorker.dispatchEvent(new MessageEvent("message", { data })), data);
    await setHidden(false);
  });
});

test("after a few missed messages, the view follows new ones again", async () => {
  await disconnect();
  await send(2);
  await connect();
  await until("both are read", marks, ({ last, read }) => read === last);
  await sendAll(bob, "ann", [...Array(30).fill("live"), "the last"]);
  await bubble(ann.page, "the last").waitFor();
  await until("all are read", marks, ({ last, read }) => read === last);
});

test("a reader who has scrolled back keeps their place while more arrive than the list holds", async () => {
  await scrollUp(500);
  await ann.page.getByRole("button", { name: "Jump to latest message" }).waitFor();
  const shown = await onScreen();
  await send(160);
  await ann.page.getByRole("button", { name: "Jump to latest message, 160 unread" }).waitFor();
  assert.deepEqual(await onScreen(), shown);
  assert.deepEqual(ann.errors, []);
});

test("an unread message just below the view is announced by the jump button", async () => {
  await readToTheEnd();
  await scrollUp(100);
  await send(1);
  await ann.page.getByRole("button", { name: "Jump to latest message, 1 unread" }).waitFor();
});

test("a chat opens at its unread message, however many of the user's own follow the read mark", async () => {
  await write(ann.page, "an answer");
  await row(bob.page, "ann").locator(".badge").waitFor();
  const shown = await bob.page.evaluateHandle(() => {
    const state = { oldest: Infinity };
    new MutationObserver(() => {
      state.oldest = Math.min(state.oldest, Number(document.querySelector("li[data-seq]")?.dataset.seq ?? Infinity));
    }).observe(document.body, { childList: true, subtree: true });
    return state;
  });
  await open(bob.page, "ann");
  await mark(ann.page, "an answer", "read");
  const { oldest } = await shown.jsonValue();
  assert.ok(oldest > 100, `the list went back to message ${oldest}`);
});
