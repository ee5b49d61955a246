// Tests @parleychat/client/ai with the AI SDK's own Chat, which is what useChat wraps, and a backend that calls respond.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, rmSync } from "node:fs";
import { after, describe, test } from "node:test";
import { Chat } from "../../../examples/assistant/node_modules/@ai-sdk/react/dist/index.js";
import { lastAssistantMessageIsCompleteWithApprovalResponses } from "../../../examples/assistant/node_modules/ai/dist/index.js";
import { until } from "../../../web/test/wait.mjs";
import { ParleyChatTransport } from "../../js/dist/ai.js";
import { call, close, device, gate, open, parley, say } from "./ai-lab.mjs";
import { copyAssistant } from "./ai-project.mjs";
import { root } from "./project.mjs";

after(close);

/** Opens a chat on a new device. The assistant responds whenever that device gets a message, as it would after a webhook. */
async function connect(t, backend, { user = backend.user, follow = true, answers = true, when } = {}) {
  const client = await device(user, backend.id);
  const respond = () => backend.respond().catch(() => {});
  if (answers) for (const event of ["messages", "amended"]) t.after(client.on(event, respond));
  const transport = new ParleyChatTransport(client, backend.id, { assistant: "assistant" });
  const onToolCall = () => assert.fail("a tool must not run in the browser");
  const chat = new Chat({ transport, onToolCall, sendAutomaticallyWhen: when ?? transport.sendDecisions });
  const leave = follow && transport.follow({ setMessages: (messages) => (chat.messages = messages), resumeStream: chat.resumeStream });
  t.after(() => (follow && leave(), chat.stop()));
  const lines = () => chat.messages.map(({ role, parts }) => `${role}: ${parts.map((p) => p.text ?? p.url ?? p.state).join(" | ")}`);
  const shows = (status, ...wanted) =>
    until(
      wanted.join(),
      () => [chat.status, ...lines()],
      (shown) => shown.join() === [status, ...wanted].join(),
    );
  const tool = () => chat.messages.at(-1).parts.find(({ toolCallId }) => toolCallId);
  const decide = (approved) => chat.addToolApprovalResponse({ id: tool().approval.id, approved });
  return Object.assign(chat, { client, leave, lines, shows, tool, decide });
}

const refund = [say("I can."), call("refund", { order: 17 })];
const asked = ["user: Refund it", "assistant: I can. | approval-requested"];

describe("the transport", { concurrency: 4 }, () => {
  test("streams text and calls in their order, also without follow", async (t) => {
    const pause = gate();
    const backend = await open([say("Looking."), call("lookup", { order: 17 })], [say("Found"), pause, say(" it.")]);
    const chat = await connect(t, backend, { follow: false });
    const sent = chat.sendMessage({ text: "Where?" });
    await chat.shows("streaming", "user: Where?", "assistant: Looking. | output-available | Found");
    pause.open();
    await sent;
    assert.deepEqual(chat.lines(), ["user: Where?", "assistant: Looking. | output-available | Found it."]);
    assert.deepEqual([chat.status, chat.tool().type, chat.tool().input, chat.tool().output], ["ready", "tool-lookup", { order: 17 }, "ok"]);
    assert.equal(chat.client.conversation(backend.id).unread, 2, "the call's silent message counts as unread");
  });

  for (const [approved, state] of [
    [true, "output-available"],
    [false, "output-denied"],
  ]) {
    test(`continues the answer up to ${state}, and follow adds its sources`, async (t) => {
      const backend = await open(refund, [say("So."), { type: "source", sourceType: "url", id: "s", url: "https://shop.example/" }]);
      const chat = await connect(t, backend, { when: lastAssistantMessageIsCompleteWithApprovalResponses });
      await chat.sendMessage({ text: "Refund it" });
      await chat.shows("ready", ...asked);
      await chat.decide(approved);
      await chat.shows("ready", asked[0], `assistant: I can. | ${state} | So. | https://shop.example/`);
      assert.equal(backend.ran.length, Number(approved));
    });
  }

  for (const follow of [true, false]) {
    test(`stores the denial of one of two calls at once, ${follow ? "with" : "without"} follow`, async (t) => {
      const backend = await open([say("Both?"), call("refund", { order: 1 }, "a"), call("refund", { order: 2 }, "b")]);
      const chat = await connect(t, backend, { follow });
      await chat.sendMessage({ text: "Refund it" });
      await chat.shows("ready", asked[0], "assistant: Both? | approval-requested | approval-requested");
      await chat.decide(false);
      const reloaded = await connect(t, backend);
      await reloaded.shows("ready", asked[0], "assistant: Both? | approval-responded | approval-requested");
      assert.equal(reloaded.tool().approval.approved, false);
      await chat.addToolApprovalResponse({ id: chat.messages.at(-1).parts.at(-1).approval.id, approved: true });
      for (const each of [chat, reloaded])
        await each.shows("ready", asked[0], "assistant: Both? | output-denied | output-available | Fine.");
      assert.deepEqual(
        backend.ran.map(({ input }) => input),
        [{ order: 2 }],
      );
    });
  }

  test("refuses another member's approval, and an approval of changed input", async (t) => {
    const backend = await open(refund);
    await backend.ask();
    const [other, own] = [await connect(t, backend, { user: backend.other }), await connect(t, backend)];
    await Promise.all([other.shows("ready", ...asked), own.shows("ready", ...asked)]);
    own.tool().input = { order: 18 };
    await Promise.all([other.decide(true), own.decide(true)]);
    await Promise.all([other.shows("error", ...asked), own.shows("error", ...asked)]);
    assert.deepEqual([other.error.code, own.error.code, own.tool().input], ["not_allowed", "bad_request", { order: 17 }]);
    assert.equal((await backend.messages()).at(-1).card.state, "waiting", "nothing was sent");
  });

  test("reports to the model and the user that a typed word came instead of a decision", async (t) => {
    const backend = await open(refund);
    const chat = await connect(t, backend);
    await chat.sendMessage({ text: "Refund it" });
    await chat.sendMessage({ text: "approve" });
    await chat.shows("ready", asked[0], "assistant: I can. | output-error", "user: approve", "assistant: Fine.");
    assert.match(chat.messages[1].parts[1].errorText, /a new message came instead/);
    assert.match(backend.prompt().at(-2), /wrote something else/);
    assert.deepEqual(backend.ran, []);
  });

  test("shows a member's copy of a card as their text", async (t) => {
    const backend = await open(refund);
    const { card } = await backend.ask();
    await backend.post("Copy", { from: backend.other, card });
    await (await connect(t, backend, { answers: false })).shows("ready", ...asked, "user: Copy");
  });

  test("appends when the user regenerates or edits", async (t) => {
    const backend = await open(say("One"), say("Two"), say("Three"));
    const chat = await connect(t, backend);
    await chat.sendMessage({ text: "Hi" });
    await chat.regenerate();
    const both = ["user: Hi", "assistant: One", "user: Hi", "assistant: Two"];
    await chat.shows("ready", ...both);
    await chat.sendMessage({ text: "Ho", messageId: chat.messages[0].id });
    await chat.shows("ready", ...both, "user: Ho", "assistant: Three");
  });

  test("reports a failed reply as an error, and keeps its text", async (t) => {
    const backend = await open([say("Half"), { type: "error", error: "down" }]);
    const chat = await connect(t, backend);
    await chat.sendMessage({ text: "Hi" });
    await chat.shows("error", "user: Hi", "assistant: Half");
    await until("the mark", () => chat.messages[1].metadata?.failed, Boolean);
    await chat.regenerate();
    await chat.shows("ready", "user: Hi", "assistant: Half", "user: Hi", "assistant: Fine.");
  });

  test("reports a refused question and a file, and can send again", async (t) => {
    const backend = await open();
    const chat = await connect(t, backend);
    await chat.sendMessage({ text: "Look", files: [{ type: "file", mediaType: "text/plain", url: "data:,a" }] });
    assert.equal(chat.error.code, "unsupported");
    await chat.shows("error");
    await parley.setControls(backend.id, { frozen: true });
    await chat.sendMessage({ text: "Hi" });
    assert.equal(chat.error.code, "frozen");
    await parley.setControls(backend.id, { frozen: false });
    await chat.shows("error", "user: Hi");
    await chat.regenerate();
    await chat.shows("ready", "user: Hi", "assistant: Fine.");
  });

  test("stops the assistant, also before it has started", async (t) => {
    const backend = await open([gate()]);
    const chat = await connect(t, backend, { answers: false });
    void chat.sendMessage({ text: "Hi" });
    await until("the question", backend.messages, (all) => all.at(-1).text === "Hi");
    await chat.stop();
    await backend.respond();
    await chat.shows("ready", "user: Hi", "assistant: Stopped.");
  });

  test("lets the assistant go on when the chat unmounts", async (t) => {
    const pause = gate();
    const backend = await open([say("One"), pause, say(" two")]);
    const chat = await connect(t, backend);
    const stopReply = t.mock.method(chat.client, "stopReply");
    void chat.sendMessage({ text: "Hi" });
    await chat.shows("streaming", "user: Hi", "assistant: One");
    void chat.stop();
    chat.leave();
    const next = await connect(t, backend);
    await next.shows("streaming", "user: Hi", "assistant: One");
    pause.open();
    await next.shows("ready", "user: Hi", "assistant: One two");
    assert.equal(stopReply.mock.callCount(), 0);
  });
});

test("an assistant that does not start within a minute is an error, and its late answer is shown", async (t) => {
  const backend = await open();
  const chat = await connect(t, backend, { answers: false });
  const { setTimeout } = globalThis;
  const clock = t.mock.method(globalThis, "setTimeout", (act, ms, ...rest) => setTimeout(act, ms === 60_000 ? 1 : ms, ...rest));
  await chat.sendMessage({ text: "Hi" });
  clock.mock.restore();
  assert.match(chat.error.message, /not answered within 60 seconds/);
  await backend.respond();
  await until("the answer", chat.lines, (lines) => lines.at(-1) === "assistant: Fine.");
});

test("both entry points fit the AI SDK's types", async (t) => {
  const cwd = copyAssistant();
  t.after(() => rmSync(cwd, { recursive: true }));
  cpSync(`${root}clients/server/test/testdata/ai-types.ts`, `${cwd}/types.ts`);
  const tsc = [
    `${root}clients/js/node_modules/typescript/bin/tsc`,
    "--noEmit",
    "--strict",
    "--skipLibCheck",
    "--module",
    "nodenext",
    "types.ts",
  ];
  const [error, output] = await new Promise((done) => execFile(process.execPath, tsc, { cwd }, (...result) => done(result)));
  assert.equal(error, null, output);
});
