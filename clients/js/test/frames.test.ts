// The requests that typing, sending and reading cost, in simulated time.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Client, MemoryStore, type WebSocketConstructor } from "../src/index.js";
import { decode, encode, join, type Init } from "../src/wire/codec.js";
import type * as wire from "../src/wire/schema.js";
import { fakeClock } from "./fake-clock.js";
import { message, refuse, room, sent, state, tokenOf } from "./fake.js";

type Reply = Init<wire.ServerMessage>;

/** Starts a client with an open chat. `after` returns its requests since the last call. */
async function openChat(t: TestContext, replyToSend: Reply | null = sent(1)) {
  const clock = fakeClock(t);
  const requests: string[] = [];
  let say!: (m: Reply) => void;
  class Socket {
    onmessage?: (e: { data: unknown }) => void;
    constructor() {
      say = (m) => void setTimeout(() => this.onmessage?.({ data: join("json", [encode("json", "ServerMessage", m)]) }), 20);
      say({ welcome: { user: "ann", stream: 7n, incarnation: 1n, heartbeatMs: 30_000, frameMax: 65_536, requestsMax: 1_024 } });
    }
    close(): void {}
    send(data: string): void {
      for (const { id, sync, typing, send, acknowledge } of decode("Request", data)) {
        if (typing) requests.push(typing.active ? "typing" : "stopped");
        if (send) requests.push("send");
        for (const mark of acknowledge?.marks ?? []) requests.push(`delivered ${mark.delivered} read ${mark.read}`);
        const reply = sync ? { syncPage: { states: [state()], incarnation: 1n } } : send ? replyToSend : { done: {} };
        if (id && reply) say({ ...reply, replyTo: id });
      }
    }
  }
  const webSocket = Socket as unknown as WebSocketConstructor;
  const c = await Client.open({
    url: "ws://fake/ws",
    token: () => tokenOf("ann"),
    webSocket,
    subprotocol: "json",
    store: new MemoryStore(),
  });
  const after = (ms: number) => clock.run(ms).then(() => requests.splice(0));
  c.watch([room()]);
  await after(1_000);
  return { c, after, say };
}

for (const stop of ["before", "after", "never"]) {
  test(`a message ends the typing by itself, if the app stops it ${stop}`, async (t) => {
    const { c, after } = await openChat(t);
    c.typing(room(), true);
    if (stop === "before") c.typing(room(), false);
    assert.deepEqual(await after(150), ["typing"]); // a click on the button, which takes the focus first
    await c.send(room(), "hello");
    if (stop === "after") c.typing(room(), false);
    assert.deepEqual(await after(7_000), ["send"]);
  });
}

for (const [name, reply] of Object.entries({ refused: refuse(2003), delayed: null })) {
  test(`the typing ends although the message is ${name}`, async (t) => {
    const { c, after } = await openChat(t, reply);
    c.typing(room(), true);
    await c.send(room(), "hello");
    assert.deepEqual(await after(1_000), ["typing", "send", "stopped"]);
  });
}

test("the typing ends while a file is not uploaded", async (t) => {
  const { c, after } = await openChat(t);
  c.typing(room(), true);
  await c.sendFiles(room(), [{ file: new Uint8Array(9), name: "a.bin", type: "application/octet-stream" }]);
  assert.deepEqual(await after(1_000), ["typing", "stopped"]);
});

test("typing right after a send is reported once the server passes it on", async (t) => {
  const { c, after } = await openChat(t);
  c.typing(room(), true);
  await c.send(room(), "hello");
  c.typing(room(), true);
  assert.deepEqual(await after(2_000), ["typing", "send"]);
  assert.deepEqual(await after(500), ["typing"]);
  c.typing(room(), false);
  assert.deepEqual(await after(1_000), ["stopped"]);
});

test("a message in an open chat costs one mark, whether or not it is read", async (t) => {
  const { c, after, say } = await openChat(t);
  say({ message: message(1) });
  assert.deepEqual(await after(100), []);
  await c.markRead(room());
  assert.deepEqual(await after(0), ["delivered 1 read 1"]);
  assert.deepEqual(await after(2_000), []);
  say({ message: message(2) });
  assert.deepEqual(await after(2_000), ["delivered 2 read 1"]);
  c.watch([]);
  say({ message: message(3) });
  assert.deepEqual(await after(25), ["delivered 3 read 1"]);
});

test("deleting one's own unmarked message marks it first", async (t) => {
  const { c, after } = await openChat(t);
  await c.send(room(), "hello");
  await after(100);
  const deleting = c.deleteForMe(room(), [1]);
  assert.match((await after(100))[0] ?? "", /read 1/);
  await deleting;
});
