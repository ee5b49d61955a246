// Follows the guide to live streams, with the built package.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { chatToken } from "../../../examples/react-app/token.js";
import { bubble, expectToast, launch, message, write } from "../../../web/test/browser.mjs";
import { binary } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { Parley } from "../../server/node/dist/index.js";
import * as guide from "./live-stream.mjs";
import { roomFiles } from "./room-site.mjs";
import { at, startSite, visit } from "./site.mjs";

test("a room, from the backend's call to the clean-up", async (t) => {
  const [site, browser] = await Promise.all([startSite(), launch()]);
  t.after(() => Promise.all([browser.close(), site.stop()]));
  const { url } = site.parley;
  const create = ["key", "create", "events", "--scope", "tokens,conversations,users", "--data", site.parley.data];
  const key = execFileSync(binary, create, { encoding: "utf8", stdio: "pipe" }).trim();
  const parley = new Parley({ url, key });
  await until("the key takes effect", () => parley.createToken({ user: "ann" }).catch(() => false), Boolean);
  const run = (code, ...args) => {
    const input = code.replace("@parleychat/server", at("../../server/node/dist/index.js"));
    execFileSync(process.execPath, ["--input-type=module", "-", ...args], { input, env: { PARLEY_URL: url, PARLEY_KEY: key } });
  };
  for (const [path, text] of await roomFiles(site.socket, "match-17")) site.routes.set(path, text);
  site.routes.set("/chat-token", chatToken(parley));
  const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
  const followers = async () => (await parley.inspectConversation("external:match-17")).followers ?? 0;

  const ann = await visit(browser, `${site.url}/?user=ann`);
  await ann.page.getByText("This conversation isn’t available.").waitFor();
  run(guide.backend + guide.moderators.replaceAll('"ann"', '"never-signed-in"'));
  run(guide.backend + guide.moderators);
  await press(ann.page, "Try again");
  const guest = await visit(browser, `${site.url}/?user=guest-1`);
  await guide.cheer(guest.page, ann.page);

  await guest.page.evaluate(() => dispatchEvent(new Event("pagehide")));
  await until("the guest has left", followers, (n) => n === 0);
  await guest.page.evaluate(() => dispatchEvent(new Event("pageshow")));
  await until("the guest is back", followers, (n) => n === 1);
  await guest.page.getByLabel("Message", { exact: true }).waitFor();

  await message(ann.page, "What a goal", "Ban");
  await ann.page.getByText("Already banned?").waitFor();
  assert.equal(await ann.page.getByText("Lift ban").isVisible(), false);
  await press(ann.page, "Ban");
  await bubble(ann.page, "Removed by a moderator").waitFor();
  await guest.page.getByText("You were removed or banned").waitFor();
  await press(guest.page, "Join again");
  await guest.page.getByText("You may have been banned").waitFor();
  await message(ann.page, "Removed by a moderator", "Ban");
  await ann.page.getByText("Already banned?").click();
  await expectToast(ann.page, /can join again/, () => press(ann.page, "Lift ban"));
  await parley.setControls("external:match-17", { slow_mode: 0 });
  await press(guest.page, "Try again");
  await write(guest.page, "tall\n".repeat(60));
  await bubble(ann.page, "tall").getByText("Read more").waitFor();
  assert.ok((await bubble(ann.page, "tall").boundingBox()).height < 150);

  await parley.setControls("external:match-17", { slow_mode: 3600 });
  await guest.page.getByRole("timer").waitFor();
  await guest.page.getByText("Slow mode was set to 1 hour.").last().waitFor();
  for (const text of ["One", "Two"]) await write(guest.page, text);
  await guest.page.getByText("Not sent: slow mode was on.").first().waitFor();
  await parley.setControls("external:match-17", { frozen: true });
  await guest.page.getByText("This room is closed.").waitFor();
  await guest.page.getByText("Resend").first().waitFor({ state: "detached" });
  await guest.page.reload();
  await guest.page.getByText("This room is closed.").waitFor();
  assert.deepEqual(guest.errors, []);

  await guest.page.goto("about:blank");
  run(guide.cleanUp, "unknown", "guest-1");
  run(guide.cleanUp, "unknown", "guest-1");
  await guest.page.goto(`${site.url}/?user=guest-1`);
  await guest.page.getByText("This room is closed.").waitFor();
  await ann.page.getByText("This room is closed.").waitFor();
  assert.deepEqual(ann.errors, []);
});

test("an imported quote in a large room loads its original", async (t) => {
  const [site, browser] = await Promise.all([startSite(), launch()]);
  t.after(() => Promise.all([browser.close(), site.stop()]));
  const create = ["key", "create", "import", "--scope", "tokens,conversations,users,messages", "--data", site.parley.data];
  const parley = new Parley({ url: site.parley.url, key: execFileSync(binary, create, { encoding: "utf8", stdio: "pipe" }).trim() });
  await until("the key takes effect", () => parley.createToken({ user: "ann" }).catch(() => false), Boolean);
  const users = Array.from({ length: 502 }, (_, i) => `user-${i}`);
  await parley.importUsers({ users: users.map((user) => ({ user })) });
  const controls = { public: true, permissions: { send: "member" } };
  const { id } = await parley.createConversationAs({ kind: "channel", external_id: "old", title: "Old", controls });
  for (const some of [users.slice(0, 500), users.slice(500)]) await parley.adminAddMembers(id, { users: some });
  const old = (text) => ({ from: users[0], at: "2024-05-01T12:00:00Z", text });
  const { messages } = await parley.importMessages(id, { messages: [old("The root"), ...Array(400).fill(old("Between"))] });
  await parley.importMessages(id, { messages: [{ ...old("The reply"), reply_to: messages[0].seq }] });
  for (const [path, text] of await roomFiles(site.socket, "old")) site.routes.set(path, text);
  site.routes.set("/chat-token", chatToken(parley));

  const { page } = await visit(browser, `${site.url}/?user=ann`);
  await bubble(page, "The reply").waitFor();
  await page.locator(".quote").getByText("The root").waitFor();
});
