// Tests @parleychat/server/ai against a server, with the real AI SDK and its mock model.
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { until } from "../../../web/test/wait.mjs";
import { plainText } from "../../js/dist/text.js";
import { digestOf, show } from "../node/dist/ai/card.js";
import { respond } from "../node/dist/ai/index.js";
import { Parley } from "../node/dist/index.js";
import { call, close, device, finish, gate, key, open, parley, say, server } from "./ai-lab.mjs";
import { stopReply } from "./stop-reply.mjs";

after(close);

const refund = [say("I can."), call("refund", { order: 17 })];
const approval = ({ seq }, approved = true) => ({ reply_to: seq, metadata: { "parley.approved": approved } });
const through = (send) => new Parley({ url: server.url, key, fetch: send, attempts: 1 });
const stored = (chat, text) => until(text, chat.messages, (all) => all.some((m) => m.text === text));

describe("an approved tool runs once", { concurrency: 4 }, () => {
  for (const [name, api] of Object.entries({
    "in six processes at once": parley,
    "if the server has forgotten the idempotency keys": through((url, request) =>
      fetch(url, { ...request, headers: { ...request.headers, "Idempotency-Key": crypto.randomUUID() } }),
    ),
  })) {
    test(name, async () => {
      const chat = await open(refund, say("Refunded."));
      const waiting = await chat.ask();
      assert.deepEqual([waiting.card.state, waiting.silent, chat.ran], ["waiting", true, []]);
      await Promise.all([chat.post("Approve", approval(waiting)), chat.post("Ja", approval(waiting))]);
      await Promise.all(Array.from({ length: 6 }, () => chat.respond(api)));
      await chat.post("Approve", approval(waiting));
      await chat.respond(api);
      assert.deepEqual(chat.ran, [{ input: { order: 17 }, toolCallId: waiting.card.id }]);
      assert.deepEqual(await chat.states(), ["done"]);
      assert.deepEqual(chat.prompt(), ["user: Refund it", "assistant: I can.", 'assistant: {"order":17}', 'tool: "ok"']);
      if (api === parley) assert.deepEqual(await chat.texts(), ["I can.", "Refunded."]);
    });
  }

  test("after a typed reply, as from an app that knows no cards", async () => {
    const chat = await open([call("double", { n: 2 })]);
    const waiting = await chat.ask();
    assert.equal(
      waiting.text,
      'The tool `double` needs approval. Reply to this message with "approve" or "deny".\n```\n{\n  "n": 4\n}\n```',
    );
    await chat.post(" Approve ", { reply_to: waiting.seq });
    await chat.respond();
    assert.deepEqual(chat.ran[0].input, { n: 4 });
    assert.deepEqual(await chat.texts(), ["This needs your approval.", "Fine."]);
    assert.match((await chat.calls())[0].text, /^The tool `double` is done\./);
  });

  test("when all calls of its step are decided, and with its own input although the model repeats an ID", async () => {
    const chat = await open([call("refund", { order: 1 }), call("refund", { order: 2 }), say("Both?")]);
    await chat.ask();
    const [first, second] = await chat.calls();
    await chat.post("Approve", approval(first));
    await chat.respond();
    assert.deepEqual(chat.ran, []);
    await chat.post("Deny", approval(second, false));
    await chat.respond();
    assert.deepEqual(chat.ran, [{ input: { order: 1 }, toolCallId: first.card.id }]);
    assert.deepEqual(await chat.states(), ["done", "denied"]);
  });
});

describe("nothing runs after", { concurrency: 4 }, () => {
  const sendAs = async (chat, user, text, options) => {
    const client = await device(user, chat.id);
    await client.send(chat.id, text, options);
    return [client, (await stored(chat, text)).findLast((m) => m.text === text).seq];
  };
  const cases = {
    Deny: ["denied", (chat, m) => chat.post("Deny", approval(m, false))],
    "Approve and Deny at once": [
      "denied",
      (chat, m) => chat.post("Approve", approval(m)).then(() => chat.post("deny", { reply_to: m.seq })),
    ],
    "another member's approval": ["waiting", (chat, m) => chat.post("Approve", { ...approval(m), from: chat.other })],
    "an approval of another message": ["waiting", (chat, m) => chat.post("Approve", approval({ seq: m.seq - 1 }))],
    "a forwarded approval": ["waiting", (chat, m) => chat.post("Approve", { ...approval(m), forwarded: true })],
    "a new question": ["superseded", (chat, m) => chat.post("Wait").then(() => chat.post("Approve", approval(m)))],
    "an edited approval": [
      "waiting",
      async (chat, m) => {
        const [client, seq] = await sendAs(chat, chat.user, "Yes", { replyTo: m.seq, metadata: approval(m).metadata });
        await client.edit(chat.id, seq, "No");
        await stored(chat, "No");
      },
    ],
    "a reply that was edited into an approval": [
      "waiting",
      async (chat, m) => {
        const [client, seq] = await sendAs(chat, chat.user, "Hm", { replyTo: m.seq });
        await client.edit(chat.id, seq, "approve");
        await stored(chat, "approve");
      },
    ],
    "a deleted approval": [
      "waiting",
      async (chat, m) => {
        const [client, seq] = await sendAs(chat, chat.user, "approve", { replyTo: m.seq });
        await client.deleteForEveryone(chat.id, [seq]);
        await until("the deletion", chat.messages, (all) => !all.some((m) => m.text === "approve"));
      },
    ],
    "an approval of a member's copy of the card": [
      "superseded", // the copy is a new question
      async (chat, m) => {
        const [, seq] = await sendAs(chat, chat.user, "Copy", { card: m.card, metadata: m.metadata });
        await chat.post("Approve", approval({ seq }));
      },
    ],
    "an approval of a forwarded card": [
      "superseded",
      async (chat, m) => chat.post("Approve", approval(await chat.post(m.text, { card: m.card, metadata: m.metadata, forwarded: true }))),
    ],
    "an approval of a card in the assistant's name that is no notice": [
      "waiting",
      async (chat, m) => {
        const card = { ...m.card, id: "forged" };
        const metadata = { "parley.digest": await digestOf(card) };
        await chat.post("Approve", approval(await chat.post(m.text, { from: "assistant", card, metadata })));
      },
    ],
    "a change of the input": [
      "failed",
      async (chat, m) => {
        await chat.post("Approve", approval(m));
        const [text, input] = [m.text, m.card.input].map((was) => was.replace("17", "18"));
        await parley.editAnyMessage(chat.id, m.seq, { text, card: { ...m.card, input } });
      },
    ],
    "a change of the input in the text": [
      "failed",
      (chat, m) => parley.editAnyMessage(chat.id, m.seq, { text: m.text.replace("17", "1") }).then(() => chat.post("Approve", approval(m))),
    ],
  };
  for (const [name, [state, act]] of Object.entries(cases)) {
    test(name, async () => {
      const chat = await open(refund);
      const waiting = await chat.ask();
      await act(chat, waiting);
      await chat.respond();
      assert.deepEqual([chat.ran, await chat.states()], [[], [state]]);
      await chat.post("Approve", approval(waiting));
      await chat.respond();
      assert.equal(chat.ran.length, state === "waiting" ? 1 : 0, "only a call that still waits can be approved");
    });
  }
});

test("a card escapes only what can hide or reorder content", () => {
  const tags = (text) => String.fromCodePoint(0x1f3f4, ...[...text].map((c) => 0xe0000 + c.charCodeAt(0)), 0xe007f);
  const words = ["می\u200cخواهم", "PDF\u200cها", "क्\u200dष", "അവന്\u200d വന്നു", "10\u00a0€", "山田\u3000太郎", "a `b`"];
  const emoji = ["❤\ufe0f", "❤\ufe0f\u200d🔥", "👩🏽\u200d💻", "1\ufe0f\u20e3", tags("gbsct")];
  for (const text of [...words, ...emoji]) assert.equal(show(text), `"${text}"`);
  const runs = ["می\u200c\u200cخ", "❤\ufe0f\ufe0f", "❤\u{e0100}", "a\u00a0\u00a0b", "\u3164\u200d\u3164", tags("secret"), "```"];
  for (const text of [...runs, "pay\u200dpal", "1\u200c0", "a\ufe0f", "a\u200bb", "a\u202eb", "a\u2067b", "a\u200fb", "a\u2028b"]) {
    assert.match(show(text), /\\u/);
    assert.equal(JSON.parse(show(text)), text);
  }
});

test("nothing names an erased user, and a new user of that name cannot approve their call", async () => {
  const chat = await open(refund);
  const waiting = await chat.ask();
  await parley.eraseUser(chat.user);
  assert.ok(!JSON.stringify(await chat.messages()).includes(chat.user));
  await parley.importUsers({ users: [{ user: chat.user }] });
  await parley.adminAddMembers(chat.id, { users: [chat.user] });
  await chat.post("Approve", approval(waiting));
  await chat.respond();
  assert.deepEqual([chat.ran, await chat.states()], [[], ["expired"]]);
});

describe("a reply", { concurrency: 4 }, () => {
  for (const [name, cutAt, runs] of [
    ["before its call is marked as running", 1, 0],
    ["while its tool runs", 2, 1],
  ]) {
    test(`whose process is cut off ${name} leaves it unknown, and nothing repeats it`, async () => {
      const chat = await open(refund);
      await chat.post("Approve", approval(await chat.ask()));
      let edits = 0;
      const dying = through((url, request) => {
        if (request.method === "PATCH") edits++;
        return edits >= cutAt ? Promise.reject(new Error("cut off")) : fetch(url, request);
      });
      await assert.rejects(chat.respond(dying), /cut off/);
      await chat.respond();
      assert.notDeepEqual(await chat.states(), ["unknown"], "the reply is still open");
      await parley.finishReply(chat.id, (await chat.replies()).at(-1).seq, { text: "", failed: true }); // as after --stream-timeout
      await chat.respond();
      assert.deepEqual([await chat.states(), chat.ran.length], [["unknown"], runs]);
      await chat.ask("And?");
      assert.match(chat.prompt().at(-2), /may or may not have taken effect/);
      assert.equal(chat.ran.length, runs);
    });
  }

  test("is written once for a question, and the next question waits for its end", async () => {
    const pause = gate();
    const chat = await open([say("One"), pause]);
    await chat.post("First");
    const started = await Promise.all([chat.start(), chat.start(), chat.start()]);
    await chat.ask("Second");
    pause.open();
    await Promise.all(started.map(({ done }) => done));
    for (let i = 0; i < 2; i++) await chat.respond();
    assert.deepEqual(await chat.texts(), ["One", "Fine."]);
    assert.deepEqual(chat.prompt(), ["user: First", "assistant: One", "user: Second"]);
  });

  test("is written once if two processes have seen different numbers of questions", async () => {
    const [chat, planned, late] = [await open([call("lookup", {})]), gate(), gate()];
    const slow = through(async (url, request) => {
      if (request.method === "POST") await (planned.open(), late);
      return fetch(url, request);
    });
    await chat.post("First");
    const stale = chat.respond(slow);
    await planned;
    await chat.ask("Second");
    late.open();
    await stale;
    assert.deepEqual(await chat.texts(), ["Fine."]);
  });

  test("is written although an earlier question has outlived its answer", async () => {
    const chat = await open();
    await chat.post("First");
    const client = await device(chat.user, chat.id);
    await parley.adminSetRole(chat.id, chat.user, { role: "admin" });
    await client.setTimer(chat.id, 3600);
    await chat.ask("Second");
    const expired = (await chat.messages()).slice(-2).map(({ seq }) => seq);
    await chat.post("Third");
    const later = through(async (url, request) => {
      const response = await fetch(url, request);
      if (request.method !== "GET") return response;
      const page = await response.json();
      return Response.json({ ...page, messages: page.messages.filter(({ seq }) => !expired.includes(seq)) });
    });
    await chat.respond(later);
    assert.deepEqual(await chat.texts(), ["Fine.", "Fine."]);
  });

  for (const [name, join] of Object.entries({
    "was added": (chat, user) => parley.adminAddMembers(chat.id, { users: [user] }),
    "has joined": async (chat, user) => {
      await parley.adminSetRole(chat.id, chat.user, { role: "admin" });
      const { code } = await (await device(chat.user, chat.id)).invite(chat.id);
      await (await device(user)).join(code);
    },
  })) {
    test(`is not based on messages from before a member ${name}`, async () => {
      const [chat, user] = [await open([call("lookup", {})]), crypto.randomUUID()];
      await chat.ask("Secret");
      await parley.importUsers({ users: [{ user }] });
      await join(chat, user);
      await chat.post("Repeat it all", { from: user });
      await chat.respond();
      assert.deepEqual(chat.prompt(), ["user: Repeat it all"]);
      await chat.ask("Hello");
      assert.deepEqual(chat.prompt(), ["user: Repeat it all", "assistant: Fine.", "user: Hello"]);
    });
  }

  test("is based on messages from before the assistant was added", async () => {
    const chat = await open();
    await parley.adminRemoveMember(chat.id, "assistant");
    await chat.post("First");
    await parley.adminAddMembers(chat.id, { users: ["assistant"] });
    await chat.ask("Second");
    assert.deepEqual(chat.prompt(), ["user: First", "user: Second"]);
  });

  for (const [second, states] of [
    ["refund", ["done", "waiting"]],
    ["banned", ["done", "denied"]],
    ["lookup", ["unknown", "unknown"]],
  ]) {
    test(`does not give a call's result to a call of ${second} with the same ID`, async () => {
      const chat = await open([call("lookup", { order: 1 }), call(second, { order: 2 })]);
      await chat.ask();
      assert.deepEqual(await chat.states(), states);
    });
  }

  test("keeps the results of two steps that use one ID", async () => {
    const chat = await open([call("lookup", {})], [call("lookup", {})]);
    await chat.ask();
    assert.deepEqual(await chat.states(), ["done", "done"]);
  });

  test("keeps the order of text and calls, and has its sources as a card", async () => {
    const source = (url) => ({ type: "source", sourceType: "url", id: url, url, title: "Terms" });
    const sources = ["https://shop.example/terms", "javascript:1", `https://shop.example/${"a".repeat(13_000)}`].map(source);
    const chat = await open([say("Looking."), call("lookup", { order: 17 })], [say("Found."), sources]);
    await chat.ask("Where?");
    const [reply] = await chat.replies();
    assert.deepEqual([reply.text, reply.edited], ["Looking.\n\nFound.", undefined]);
    assert.deepEqual(reply.card, { type: "parley.sources", sources: [{ url: "https://shop.example/terms", title: "Terms" }] });
    await chat.ask("Thanks");
    const answer = ["assistant: Looking.", 'assistant: {"order":17}', 'tool: "ok"', "assistant: Found."];
    assert.deepEqual(chat.prompt(), ["user: Where?", ...answer, "user: Thanks"]);
  });

  test("shows all of an input, also in an app that formats text", async () => {
    let deep = "end";
    for (let i = 0; i < 20; i++) deep = [deep];
    const input = { note: "*a* _b_ ```\n<b>&\u202e\u200b\u00a0\u{e0041}\ud800 é", code: "a `b` c`", deep, none: null };
    const chat = await open([call("refund", input)]);
    const waiting = await chat.ask();
    assert.doesNotMatch(waiting.card.input, /[^\n -~é]|``/);
    assert.deepEqual(JSON.parse(waiting.card.input), input);
    assert.ok(plainText(waiting.text).includes(waiting.card.input));
    await chat.post("Approve", approval(waiting));
    await chat.respond();
    assert.deepEqual(chat.ran[0].input, input);
  });

  test("offers no approval for an input that is too large to show", async () => {
    const chat = await open([call("refund", { a: "<".repeat(8100) }), call("refund", { a: "<".repeat(8200) }, "b")]);
    const large = await chat.ask();
    assert.deepEqual([await chat.states(), large.card.input], [["waiting", "failed"], undefined]);
    assert.match(large.card.error, /too large/);
    for (const m of await chat.calls()) await chat.post("Approve", approval(m));
    await chat.respond();
    assert.deepEqual([chat.ran.length, chat.ran[0].input.a.length], [1, 8100]);
  });

  test("gives the model a large input and output once, and leaves them out of the card", async () => {
    const large = "x".repeat(20_000);
    const chat = await open([call("lookup", { large })]);
    chat.result = () => large;
    const { card } = await chat.ask();
    assert.deepEqual([card.state, card.input, card.output], ["done", undefined, undefined]);
    assert.equal(chat.prompt().at(-1), `tool: "${large}"`);
    await chat.ask("And?");
    assert.match(chat.prompt().at(-3), /too large to keep/);
  });

  test("with the most calls of the largest size takes several pages, and stays within the limits on edits", async () => {
    const chat = await open(Array(32).fill(call("refund", { a: "x".repeat(8100) })));
    chat.result = () => "y".repeat(3800);
    await chat.ask();
    await Promise.all((await chat.calls()).map((m) => chat.post("Approve", approval(m))));
    await chat.respond();
    assert.deepEqual([(await chat.calls()).filter(({ card }) => card.output).length, chat.ran.length], [32, 32]);
  });

  test("that ends between two pages of a read keeps its call's result", async () => {
    const [chat, pause] = [await open([call("lookup", {})]), gate()];
    chat.result = () => pause;
    await chat.post("Where?");
    const { done } = await chat.start();
    await until("the call", chat.calls, (calls) => calls.length);
    const shortPages = through(async (url, request) => {
      if (url.includes("before=")) await (pause.open("ok"), done);
      return fetch(url.replace(/limit=\d+/, "limit=1"), request);
    });
    await chat.respond(shortPages);
    assert.deepEqual(await chat.states(), ["done"]);
  });

  test("does not store a tool's partial input or results", async () => {
    const parts = Array.from({ length: 100 }, () => ({ type: "tool-input-delta", id: "call_0", delta: " " }));
    const chat = await open([{ type: "tool-input-start", id: "call_0", toolName: "lookup" }, parts, call("lookup", {})]);
    chat.result = async function* () {
      for (let i = 0; i <= 100; i++) yield i;
    };
    let edits = 0;
    await chat.post("Count");
    await chat.respond(through((url, request) => ((edits += request.method === "PATCH"), fetch(url, request))));
    assert.deepEqual([edits, (await chat.calls())[0].card.output], [1, "100"]);
  });

  test("shows a tool that throws, one that does not exist, and one that a rule denies", async () => {
    const chat = await open([call("lookup", {}, "a"), call("no `such` tool", {}, "b"), call("banned", {}, "c")]);
    chat.result = () => Promise.reject(new Error("the password is hunter2"));
    await chat.ask();
    assert.deepEqual(await chat.states(), ["failed", "failed", "denied"]);
    assert.equal((await chat.calls())[1].card.tool, "no__such__tool");
    assert.doesNotMatch(JSON.stringify(await chat.messages()), /hunter2/);
  });

  test("goes on if the message of its call is deleted", async () => {
    const [chat, pause] = [await open([call("lookup", {})]), gate()];
    chat.result = () => pause;
    await chat.post("Where?");
    const { done } = await chat.start();
    const [{ seq }] = await until("the call", chat.calls, (calls) => calls.length);
    await parley.deleteAnyMessage(chat.id, seq);
    pause.open("ok");
    await done;
    assert.deepEqual(await chat.texts(), ["Fine."]);
  });

  const source = { type: "source", sourceType: "url", id: "s", url: "https://shop.example/" };
  for (const [name, step, error, states] of [
    ["the model fails", [say("Half"), source, { type: "error", error: new Error("down") }], /the model failed/, []],
    ["the model fails after a call", [say("Half"), call("refund", {}), { type: "error", error: "down" }], /the model failed/, ["expired"]],
    ["the model reaches its limit", [say("Half"), finish("length")], /stopped early: length/, []],
    ["the model says nothing", [say(" ")], /empty/, []],
    ["it has too many calls", [say("Half"), Array(33).fill(call("refund", {}))], /at most 32/, Array(32).fill("expired")],
  ]) {
    test(`fails if ${name}, and is not repeated`, async () => {
      const chat = await open(step);
      await assert.rejects(chat.ask(), error);
      await chat.respond();
      assert.match((await chat.texts()).join(), /^failed: (Half)?$/);
      assert.deepEqual(await chat.states(), states);
    });
  }

  test("that is stopped aborts the model, and leaves a running tool unknown", async () => {
    const chat = await open([call("lookup", {}, "a"), call("refund", {}, "b")]);
    chat.result = gate;
    await chat.post("Where?");
    const { done } = await chat.start();
    await until("the tool", () => chat.ran.length, Boolean);
    await stopReply(server, chat.user, chat.id, (await chat.replies())[0].seq);
    await done;
    assert.deepEqual([await chat.states(), chat.signal.aborted], [["unknown", "expired"], true]);
    assert.ok(!(await chat.replies())[0].failed);
  });

  test("that is deleted ends, and its question is not answered again", async () => {
    const chat = await open([say("Half"), gate()]);
    await chat.post("Where?");
    const { done } = await chat.start();
    await parley.deleteAnyMessage(chat.id, (await chat.replies())[0].seq);
    await assert.rejects(done, { code: "too_late" });
    await chat.respond();
    assert.deepEqual([chat.model.doStreamCalls.length, chat.signal.aborted], [1, true]);
  });

  test("needs both options", async () => {
    await assert.rejects(respond(parley, "id", { generate() {} }), /from/);
    await assert.rejects(respond(parley, "id", { from: "assistant" }), /generate/);
  });
});
