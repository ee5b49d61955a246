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
  const body = await json(request).catch(() => {});
  if (!body) return;
  const path = request.url.split("/");
  const [reply, route] = [replies.get(path[4]), path.at(-1)];
  const before = reply.before[route];
  delete reply.before[route];
  await before?.(body, response);
  if (response.writableEnded) return;
  const headers = { Authorization: request.headers.authorization, "Content-Type": "application/json" };
  const answer = await fetch(server.url + request.url, { method: "POST", headers, body: JSON.stringify(body) });
  response.writeHead(answer.status, { "Content-Type": answer.headers.get("Content-Type") ?? "" }).end(await answer.text());
  if (route === "append" && answer.ok) reply.appends.push({ text: "", ...body });
});
proxy.keepAliveTimeout = 0;
await once(proxy.listen(0, "127.0.0.1"), "listening");

/** One call of an SDK. */
class Reply {
  /** The appends that the server has accepted. */
  appends = [];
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
