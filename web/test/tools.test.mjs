// The card of an assistant's tool call. clients/server/test/ai-respond.test.mjs tests the backend that sends it.
import assert from "node:assert/strict";
import { serious } from "./axe.mjs";
import { bubble, launch, logIn, open } from "./browser.mjs";
import { backendOf } from "./console.mjs";
import { startServer } from "./server.mjs";
import { test } from "./suite.mjs";
import { until } from "./wait.mjs";

test("a tool's card shows all of its input and its state, and only the user who asked can decide", async (t) => {
  const [server, browser] = await Promise.all([startServer(), launch()]);
  t.after(() => Promise.all([browser.close(), server.stop()]));
  const { page, errors } = await logIn(browser, server, "ann", { viewport: { width: 390, height: 844 }, serviceWorkers: "block" });
  const admin = await backendOf(server);
  const { id } = await admin("POST /conversations", { kind: "group", title: "Help", users: [{ user: "ann" }, { user: "bob" }] });
  const input = JSON.stringify(
    { note: `<img src=x onerror="window.ran=1"> *a* ${"W".repeat(300)}`, rtl: "שלום\nעולם!", last: "end" },
    null,
    2,
  );
  const post = (from, text, fields) => admin(`POST /conversations/${id}/send`, { from, text, ...fields });
  const [anns, bobs] = [await post("ann", "Mine?"), await post("bob", "And mine?")];
  const cardOf = (tool, fields) => ({ type: "parley.tool", tool, state: "waiting", question: anns.seq, input, ...fields });
  const send = (text, card, from = "assistant") => admin(`POST /conversations/${id}/send`, { from, notice: from !== "bob", text, card });
  const call = (name) => page.getByRole("group", { name, exact: true });

  await send("A member's copy", cardOf("forged"), "bob");
  await open(page, "Help");
  await bubble(page, "A member's copy").waitFor();
  const fetched = () => page.evaluate(() => performance.getEntriesByType("resource").some(({ name }) => name.includes("ToolCard")));
  assert.equal(await fetched(), false);

  await send("A later state", cardOf("later", { state: "paused" }));
  await send("text", cardOf("bobs", { question: bobs.seq }));
  await send("text", cardOf("hidden", { input: undefined }));
  const calls = { Approve: await send("text", cardOf("Approve")), Deny: await send("text", cardOf("Deny")) };
  for (const [name, { seq }] of Object.entries(calls)) {
    await call(name).getByRole("button", { name }).click();
    const last = async () => (await admin(`GET /conversations/${id}/messages`)).messages.at(-1);
    const reply = await until("the decision", last, (m) => m.reply_to === seq);
    assert.deepEqual([reply.from, reply.text, reply.metadata], ["ann", name, { "parley.approved": name === "Approve" }]);
  }
  await post("bob", "deny", { reply_to: calls.Approve.seq });
  for (const reload of [false, true]) {
    if (reload) await page.reload();
    await call("Approve").getByText("Approved").waitFor();
    await call("Deny").getByText("Denied").waitFor();
    assert.deepEqual(await page.locator(".tool-call button").allTextContents(), ["Deny"], "an approval can still be withdrawn");
  }
  await bubble(page, "A later state").waitFor();
  assert.deepEqual(await page.locator(".tool-call > strong").allTextContents(), ["bobs", "hidden", "Approve", "Deny"]);
  for (const name of ["bobs", "hidden"]) assert.equal(await call(name).getByRole("button").count(), 0, name);
  const shown = call("Approve").locator("pre");
  assert.equal(await shown.textContent(), input);
  const directions = await shown.locator("bdi").evaluateAll((all) => all.map((e) => [e.textContent, getComputedStyle(e).direction]));
  assert.deepEqual(directions.slice(-4, -2), [
    ["שלום\\nעולם!", "rtl"],
    ["\\n", "ltr"],
  ]);
  assert.ok(await shown.evaluate((e) => e.scrollWidth <= e.clientWidth && e.scrollHeight <= e.clientHeight));
  assert.deepEqual(await serious(page), []);

  for (const [state, status] of Object.entries({ running: "Running…", unknown: "It may or may not have run.", done: "Done" })) {
    await admin(`PATCH /conversations/${id}/messages/${calls.Deny.seq}`, { card: cardOf("Deny", { state, output: '"ok"' }) });
    await call("Deny").getByText(status).waitFor();
    assert.equal(await call("Deny").getByRole("button").count(), 0);
  }
  await call("Deny").getByText("Result").click();
  await call("Deny").getByText('"ok"').waitFor();
  assert.deepEqual([await fetched(), await page.evaluate(() => window.ran), errors], [true, undefined, []]);
});
