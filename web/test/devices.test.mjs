// Several devices and tabs of one user agree; a device can be shut out; tokens end.
import assert from "node:assert/strict";
import { begin, bubble, Device, launch, logIn, longOnly, mark, menu, online, open, row, texts, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { strictTest } from "./strict.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, phone, bob;

before(async () => {
  server = await startServer();
  browser = await launch();
  bob = await logIn(browser, server, "bob");
  ann = await logIn(browser, server, "ann");
  phone = await logIn(browser, server, "ann", { viewport: { width: 390, height: 844 } });
  await begin(bob.page, "ann");
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const badge = (page, name) => row(page, name).locator(".badge");

test("what is read on one device is read on the other", async () => {
  await write(bob.page, "both of you?");
  await badge(ann.page, "bob").waitFor();
  await badge(phone.page, "bob").waitFor();
  await open(phone.page, "bob");
  await mark(bob.page, "both of you?", "read");
  await until("ann's other device", () => badge(ann.page, "bob").count(), (n) => n === 0);
});

test("what is sent from one device shows on the other, with its ticks", async () => {
  await write(phone.page, "from my phone");
  await open(ann.page, "bob");
  await mark(ann.page, "from my phone", "read");
  await phone.page.getByRole("button", { name: "Back to chats" }).click();
});

test("marked as unread and muted, on every device", longOnly, async () => {
  await ann.page.getByRole("button", { name: "Conversation menu" }).click();
  await ann.page.getByRole("menuitem", { name: "Mute" }).click();
  await row(phone.page, "bob").getByText("muted").waitFor({ state: "attached" });
  await ann.page.keyboard.press("Escape");
  await open(phone.page, "bob");
  await phone.page.getByRole("button", { name: "Conversation menu" }).click();
  await phone.page.getByRole("menuitem", { name: "Unmute" }).click();
  await until("muted", () => row(ann.page, "bob").getByText("muted").count(), (n) => n === 0);
  await phone.page.getByRole("button", { name: "Back to chats" }).click();
});

test("two tabs of a browser share what they hold, and each message is there once", async () => {
  strictTest();
  const second = await ann.sameUserTab();
  await online(second);
  await open(second, "bob");
  await open(ann.page, "bob");
  await second.getByLabel("Message", { exact: true }).fill("typed in one tab");
  await write(bob.page, "are you typing?");
  await bubble(ann.page, "are you typing?").waitFor();
  assert.equal(await ann.page.getByLabel("Message", { exact: true }).inputValue(), "");
  await write(second, "from the second tab");
  await write(ann.page, "from the first tab");
  for (const page of [ann.page, second, bob.page]) {
    const all = await until("both messages", () => texts(page), (t) => t.some((x) => x.includes("second tab")) && t.some((x) => x.includes("first tab")));
    assert.equal(all.filter((t) => t.includes("second tab")).length, 1);
    assert.equal(all.filter((t) => t.includes("first tab")).length, 1);
  }
  await ann.page.close(); // the tab that leads, maybe: the other goes on
  ann.page = second;
  await write(bob.page, "still there?");
  await bubble(second, "still there?").waitFor();
  await write(second, "yes, still");
  await mark(second, "yes, still", "read");
});

test("the README's first step: two tabs log in as two users and chat", async () => {
  const device = await logIn(browser, server, "fay");
  const [fay, gus] = [device.page, await device.tab()];
  await gus.getByLabel("Name", { exact: true }).fill("gus");
  await gus.getByRole("button", { name: "Log in", exact: true }).click();
  await gus.getByRole("heading", { name: "Chats" }).waitFor();
  await online(gus);
  await begin(gus, "fay");
  await write(gus, "hello, fay");
  await fay.reload(); // each tab keeps its user
  await open(fay, "gus");
  await write(fay, "hello, gus");
  await bubble(gus, "hello, gus").waitFor();

  // Once the last user has no open tab, a new tab continues as that user.
  await gus.close();
  await until("gus's tab is gone", () => fay.evaluate(() => navigator.locks.query()), ({ held }) => !held.some((l) => l.name.endsWith(".gus")));
  await row(await device.tab(), "fay").waitFor();
  assert.deepEqual(device.errors, []);
  await device.close();
});

test("a tab stays its user's until he logs out, in whichever tab, and is nobody's then", longOnly, async () => {
  const dora = await logIn(browser, server, "dora");
  await begin(dora.page, "bob");
  const second = await dora.sameUserTab();
  await row(second, "bob").waitFor();
  const away = await dora.sameUserTab();
  await away.goto("about:blank");
  const other = await dora.tab("#as-somebody-else");
  await other.getByLabel("Name", { exact: true }).fill("eve");
  await other.getByRole("button", { name: "Log in", exact: true }).click();
  await other.getByRole("heading", { name: "Chats" }).waitFor();
  await second.reload();
  await row(second, "bob").waitFor();
  await menu(dora.page, "Log out");
  await dora.page.getByRole("button", { name: "Log out", exact: true }).click();
  await second.getByRole("heading", { name: "You have logged out" }).waitFor();
  await second.reload();
  await second.getByLabel("Name", { exact: true }).waitFor();
  await away.goto(server.url); // which did not hear of it
  await away.getByLabel("Name", { exact: true }).waitFor();
  await other.reload();
  await other.getByRole("heading", { name: "Chats" }).waitFor();
  await dora.close();
});

test("a device that is revoked is out at once", async () => {
  await menu(ann.page, "Your devices");
  const dialog = ann.page.getByRole("dialog", { name: "Your devices" });
  await dialog.getByText("This device").waitFor();
  await dialog.getByRole("button", { name: /^Log out/ }).click();
  await ann.page.getByRole("dialog", { name: "Log out this device?" }).getByRole("button", { name: "Log out" }).click();
  await phone.page.getByRole("heading", { name: "This device was logged out" }).waitFor();
  await phone.page.reload(); // which is no login
  await phone.page.getByRole("heading", { name: "This device was logged out" }).waitFor();
  await dialog.getByText("You are not logged in on any other devices.").waitFor();
  await dialog.getByRole("button", { name: "Close", exact: true }).click();
  await phone.page.getByRole("button", { name: "Log in again" }).click();
  await phone.page.reload(); // as it is for who comes back with a new token
  await phone.page.getByLabel("Name", { exact: true }).fill("ann");
  await phone.page.getByRole("button", { name: "Log in", exact: true }).click();
  await online(phone.page); // as another device: the one that was is shut out for good
  await row(phone.page, "bob").waitFor();
});

test("a token that ends asks for another, which is every tab's, and the outbox is kept", longOnly, async () => {
  const cem = await Device.open(browser, server);
  await cem.page.getByRole("button", { name: "Log in with a token" }).click();
  await cem.page.getByLabel("Token").fill(server.token("cem"));
  await cem.page.getByRole("button", { name: "Log in", exact: true }).click();
  await online(cem.page);
  await begin(cem.page, "bob");
  await write(cem.page, "while it holds");
  await mark(cem.page, "while it holds", "delivered");
  const away = await cem.tab();
  await away.goto("about:blank");
  // The short-lived token is swapped in only now, so that no step races against its expiry.
  await cem.page.evaluate((token) => localStorage.setItem("parley.login.cem", JSON.stringify({ token })), server.token("cem", "3s"));
  await cem.page.reload();
  await cem.page.getByRole("heading", { name: "Please log in again" }).waitFor();
  await cem.page.getByLabel("New token for cem").fill(server.token("bob"));
  await cem.page.getByRole("button", { name: "Log in", exact: true }).click();
  await cem.page.getByText("This token is for bob, not cem.").waitFor();
  await cem.page.getByLabel("New token for cem").fill(server.token("cem"));
  await cem.page.getByRole("button", { name: "Log in", exact: true }).click();
  await bubble(cem.page, "while it holds").waitFor();
  await write(cem.page, "and after");
  await mark(cem.page, "and after", "delivered");
  await cem.page.close(); // or the other tab would share its connection
  await away.goto(server.url);
  await open(away, "bob");
  await write(away, "from another tab");
  await mark(away, "from another tab", "delivered");
  await cem.close();
});

test("nothing was complained about", () => {
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});
