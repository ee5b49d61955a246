// Each way in which a streamed reply can go, in each server SDK and in `parley admin stream`, against a real server.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { after, describe, test } from "node:test";
import { binary } from "../../../web/test/server.mjs";
import { late, until } from "../../../web/test/wait.mjs";
import { stopReply } from "./stop-reply.mjs";
import { setUp } from "./writers.mjs";

const { server, key, parley, sdks, startWriter, newChat, lastMessage } = await setUp();
const replies = new Map();

const proxy = createServer(async (request, response) => {
  const { method } = request;
  const body = await json(request).catch(() => {});
  if (!body && method === "POST") return;
  const path = request.url.split("?")[0].split("/");
  const [reply, route] = [replies.get(path[4]), path.at(-1)];
  const before = reply.before[route];
  delete reply.before[route];
  await before?.(body, response);
  if (response.writableEnded) return;
  const headers = Object.entries(request.headers).filter(([name]) => ["authorization", "content-type", "idempotency-key"].includes(name));
  const answer = await fetch(server.url + request.url, { method, headers, body: JSON.stringify(body) });
  response.writeHead(answer.status, { "Content-Type": answer.headers.get("Content-Type") ?? "" }).end(await answer.text());
  if (route === "append") (answer.ok ? reply.appends : reply.refused).push({ text: "", ...body });
});
proxy.keepAliveTimeout = 0;
await once(proxy.listen(0, "127.0.0.1"), "listening");

/** One call of an SDK. */
class Reply {
  /** The appends that the server has accepted. */
  appends = [];
  refused = [];
  /** By the last segment of a route: what the proxy does before it forwards the next such request. */
  before = {};

  constructor(writer, chat) {
    Object.assign(this, writer, { chat });
    replies.set(chat, this);
  }

  appended(text) {
    return until(`the append of "${text}"`, () => this.appends.find((append) => append.text === text), Boolean);
  }

  say(text) {
    this.write(text);
    return this.appended(text);
  }

  /** Holds the next request of a route while `action` runs. */
  during(route, action) {
    return new Promise((resolve, reject) => (this.before[route] = () => action().then(resolve, reject)));
  }

  async cancel() {
    this.interrupt();
    assert.equal(await this.read(), "signal");
  }

  ended() {
    const hasEnded = (message) => message.kind === "text" && !message.streaming;
    return until("the end of the reply", () => lastMessage(this.chat), hasEnded);
  }
}

const kilobytes = (count) => Array(count).fill("x".repeat(1000));

/** Each case has the call's outcome, the stored text, and the steps before the source ends. */
const cases = {
  "parts that arrive during a request are joined": [
    "ok",
    /^Half(é){499}$/,
    async (reply) => {
      reply.write("Half");
      await reply.during("append", async () => {
        reply.write(...Array(499).fill("é"), "!echo");
        assert.equal(await reply.read(), "echo");
      });
      assert.equal((await reply.appended("é".repeat(499))).offset, 4);
    },
  ],
  "the whole text follows wrong_offset": [
    "ok",
    /^Grüße 👍$/,
    async (reply) => {
      await reply.say("Grü");
      reply.before.append = (body) => (body.offset = 999);
      reply.write("ße 👍");
      const fromStart = () => reply.appends.filter(({ offset, text }) => offset === 0 && text.startsWith("Grü"));
      await until("the second append from offset 0", fromStart, ({ length }) => length === 2);
    },
  ],
  "appends resume after an outage": [
    "ok",
    /^Half$/,
    async (reply) => {
      reply.before.append = (_, response) => response.writeHead(503).end();
      await reply.say("Half");
    },
  ],
  "a reader stops it while the source is silent": [
    "ok",
    /^Half$/,
    async (reply) => {
      await reply.say("Half");
      await stopReply(server, "ann", reply.chat, (await lastMessage(reply.chat)).seq);
      await reply.ended();
    },
  ],
  "the source fails": ["source", /^Half$/, (reply) => reply.write("Half", "!throw")],
  "a part is not text": ["bad_request", /^Half$/, (reply) => reply.write("Half", "!wrong")],
  "the final text is too large": ["too_large", /^Halfx+$/, (reply) => reply.write("Half", ...kilobytes(100))],
  "the text is too large for any server": ["too_large", /^Halfx+$/, (reply) => reply.write("Half", ...kilobytes(600))],
  "an append is too large, and then the source is silent": [
    "too_large",
    /^Halfx+$/,
    async (reply) => {
      reply.write("Half", ...kilobytes(100));
      await reply.ended();
    },
  ],
  "it is cancelled during its start": [
    "cancelled",
    /^$/,
    async (reply) => {
      await reply.during("replies", () => reply.cancel());
      await reply.ended();
    },
  ],
  "it is cancelled during an append": [
    "cancelled",
    /^Half$/,
    async (reply) => {
      reply.write("Half");
      await reply.during("append", () => reply.cancel());
      await reply.ended();
    },
  ],
  "it is cancelled while the source is silent": [
    "cancelled",
    /^Half$/,
    async (reply) => {
      await reply.say("Half");
      await reply.cancel();
      await reply.ended();
    },
  ],
};

/** Does what another instance of the bot does with the same key. It appends "Half 👍", and ends the reply if `end` is given. */
async function otherRun(chat, end, idempotencyKey = "question") {
  const sent = await parley.startReply(chat, { from: "bot" }, { idempotencyKey });
  await parley.appendReply(chat, sent.seq, { offset: 0, text: "Half 👍" });
  if (end) await parley.finishReply(chat, sent.seq, end);
  return sent;
}

const finished = { text: "Half 👍 done" };
const failed = { text: "Half 👍", failed: true };

/** Fails a reply and then its replacements. */
async function failRuns(chat, count) {
  let sent = await otherRun(chat, failed);
  for (let i = 1; i < count; i++) sent = await otherRun(chat, failed, `parley.replace ${sent.message_id}`);
}

/** Writes a text that the server refuses, and waits for the empty append that keeps the reply open. */
async function differ(reply) {
  reply.write("Other");
  await until("the refusal", () => reply.refused.length, Boolean);
  await reply.appended("");
}

/** A bot gets an event again. Each case has what happened before, the steps of the repeat, its outcome, and the bot's messages. */
const repeats = {
  "open and empty": [
    (chat) => parley.startReply(chat, { from: "bot" }, { idempotencyKey: "question" }),
    (reply) => reply.say("Whole"),
    "ok",
    ["Whole"],
  ],
  "open, with the same text and more": [
    otherRun,
    async (reply) => {
      const offsets = [];
      for (const part of ["Hal", "f 👍", " done"]) offsets.push((await reply.say(part)).offset);
      assert.deepEqual(offsets, [0, 3, 9]);
    },
    "ok",
    ["Half 👍 done"],
  ],
  "open, with a shorter text": [otherRun, (reply) => reply.say("Half"), "ok", ["Half"]],
  "open, with a different text": [otherRun, (reply) => differ(reply).then(() => reply.write(" words")), "ok", ["Other words"]],
  "open, with a text that differs later": [otherRun, (reply) => reply.say("Half").then(() => differ(reply)), "ok", ["HalfOther"]],
  "open, and a reader stops it": [
    otherRun,
    async (reply, { seq }) => {
      await differ(reply);
      await stopReply(server, "ann", reply.chat, seq);
      await reply.ended();
      reply.write(" words");
    },
    "ok",
    ["Other"],
  ],
  "open, and the other instance finishes first": [
    otherRun,
    (reply, { seq }) => differ(reply).then(() => parley.finishReply(reply.chat, seq, finished)),
    "too_late",
    [finished.text],
  ],
  "open, and the other instance fails": [
    otherRun,
    (reply, { seq }) => differ(reply).then(() => parley.finishReply(reply.chat, seq, failed)),
    "ok",
    ["failed", "Other"],
  ],
  "open, and ended by the backend after the repeat has written to it": [
    otherRun,
    (reply, { seq }) => reply.say("Half").then(() => parley.finishReply(reply.chat, seq, failed)),
    "too_late",
    ["failed"],
  ],
  finished: [(chat) => otherRun(chat, finished), (reply) => reply.write("Other"), "too_late", [finished.text]],
  deleted: [
    async (chat) => parley.deleteAnyMessage(chat, (await otherRun(chat)).seq),
    (reply) => reply.write("Other"),
    "too_late",
    [undefined],
  ],
  "failed or timed out": [(chat) => failRuns(chat, 1), (reply) => reply.say("Whole"), "ok", ["failed", "Whole"]],
  "failed three times": [(chat) => failRuns(chat, 3), (reply) => reply.write("Whole"), "ok", ["failed", "failed", "failed", "Whole"]],
  "failed four times": [(chat) => failRuns(chat, 4), (reply) => reply.write("Whole"), "too_late", Array(4).fill("failed")],
  "failed and replaced": [
    async (chat) => otherRun(chat, finished, `parley.replace ${(await otherRun(chat, failed)).message_id}`),
    (reply) => reply.write("Other"),
    "too_late",
    ["failed", finished.text],
  ],
  "failed, and the key cannot read": [
    (chat) => failRuns(chat, 1),
    (reply) => {
      reply.before.messages = (_, response) => response.writeHead(403).end();
      reply.write("Other");
    },
    "too_late",
    ["failed"],
  ],
  "failed, and the bot was removed": [
    (chat) => failRuns(chat, 1).then(() => parley.adminRemoveMember(chat, "bot")),
    (reply) => reply.write("Other"),
    "not_member",
    ["failed"],
  ],
};

describe("streamed replies", { concurrency: true }, () => {
  after(() => {
    proxy.close().closeAllConnections();
    return server.stop();
  });

  for (const sdk of sdks) {
    test(sdk, { concurrency: 1 }, async (t) => {
      const writer = startWriter(sdk, `http://127.0.0.1:${proxy.address().port}`);
      t.after(writer.stop);
      for (const [name, [outcome, text, steps]] of Object.entries(cases)) {
        await t.test(name, { timeout: late }, async () => {
          const reply = new Reply(writer, await newChat());
          reply.write(`!start ${reply.chat}`);
          await steps(reply);
          reply.write("!end");
          assert.equal(await reply.read(), outcome);
          const stored = await lastMessage(reply.chat);
          assert.deepEqual([Boolean(stored.streaming), Boolean(stored.failed)], [false, outcome !== "ok"]);
          assert.match(stored.text ?? "", text);
        });
      }
      for (const [name, [before, steps, outcome, texts]] of Object.entries(repeats)) {
        await t.test(`a repeat finds the reply ${name}`, { timeout: late }, async () => {
          const reply = new Reply(writer, await newChat());
          const earlier = await before(reply.chat);
          reply.write(`!start ${reply.chat} question`);
          let result;
          try {
            await steps(reply, earlier);
          } finally {
            reply.write("!end");
            result = await reply.read();
          }
          const { messages } = await parley.inspectMessages(reply.chat);
          const stored = messages.filter((m) => m.kind === "text" && m.from === "bot").map((m) => (m.failed ? "failed" : m.text));
          assert.deepEqual([result, stored], [outcome, texts]);
        });
      }
    });
  }

  for (const [name, [text, end]] of Object.entries({
    "too much input": [/^Halfx+$/, (child) => child.stdin.end("x".repeat(100_000))],
    "input that is not UTF-8": [/^Half caf$/, (child) => child.stdin.write(" café au lait", "latin1")],
    "input that ends within a character": [/^Half$/, (child) => child.stdin.end(Buffer.of(0xc3))],
    SIGINT: [/^Half$/, (child) => child.kill("SIGINT")],
    SIGTERM: [/^Half$/, (child) => child.kill("SIGTERM")],
  })) {
    test(`parley admin stream ends its reply after ${name}`, { timeout: late }, async (t) => {
      const chat = await newChat();
      const child = spawn(binary, ["admin", "stream", chat, "bot", "--url", `http://127.0.0.1:${proxy.address().port}`, "--key", key]);
      t.after(() => child.kill());
      child.stdin.on("error", () => {}); // it can exit before it has read everything
      await new Reply({ write: (part) => child.stdin.write(part) }, chat).say("Half");
      end(child);
      const [status] = await once(child, "exit");
      const stored = await lastMessage(chat);
      assert.deepEqual([status, stored.failed], [1, true]);
      assert.match(stored.text, text);
    });
  }

  test("a source that never waits can be aborted", { timeout: late }, async () => {
    const chat = await newChat();
    const call = new AbortController();
    function* endless() {
      setTimeout(() => call.abort());
      for (;;) yield "";
    }
    await assert.rejects(parley.streamReply(chat, endless(), { from: "bot" }, { signal: call.signal }), { name: "AbortError" });
    assert.ok((await lastMessage(chat)).failed);
  });
});
