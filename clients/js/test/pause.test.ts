// Pause and resume against a real server, and the notifications that a paused app gets.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import WebSocket from "ws";
import * as sdk from "../src/host/index.js";
import { ParleyError, toUuid, type Client, type WebSocketConstructor } from "../src/index.js";
import { decode } from "../src/wire/codec.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { Device, shown } from "./encrypted.js";
import { host, Phones } from "./hosted.js";
import { Parley, texts } from "./parley.js";
import { startPushServices, type PushServices } from "./push-services.js";
import { eventually, late, readable, until } from "./wait.js";

let services: PushServices;
let parley: Parley;
let phones: Phones;

before(async () => {
  services = await startPushServices();
  parley = await Parley.start();
  phones = new Phones({ ...sdk, ParleyError }, parley);
});

after(async () => {
  await phones?.close();
  await parley?.stop();
  services.close();
});

const paused = { status: "offline", paused: true };
const online = (c: Client) => until("online", () => c.connection.status === "online");
const notifications = (address: string) => services.received(address).map((payload) => sdk.notificationOf(payload, { newMessage: "Neu" })!);

/** A host without MLS that counts its sockets, and can hold back sends. */
function watched() {
  const seen = { made: 0, open: new Set<WebSocket>(), held: undefined as (() => void)[] | undefined };
  class Socket extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols);
      seen.made++;
      seen.open.add(this);
    }

    override send(data: Uint8Array): void {
      if (seen.held && decode("Request", data).some((q) => q.send)) seen.held.push(() => super.send(data));
      else super.send(data);
    }

    override close(code?: number): void {
      seen.open.delete(this);
      super.close(code);
    }
  }
  return { seen, host: { ...host, mls: undefined, webSocket: Socket as unknown as WebSocketConstructor } };
}

test("the shared vectors give the expected notifications", () => {
  type Vector = { name: string; payload: unknown; texts?: sdk.NotificationTexts; expected: sdk.PushNotification | null };
  const vectors = JSON.parse(readFileSync(process.env.PARLEY_JS + "../conformance/notifications.json", "utf8")) as Vector[];
  assert.ok(vectors.length > 20);
  for (const { name, payload, texts, expected } of vectors) assert.deepEqual(sdk.notificationOf(payload, texts) ?? null, expected, name);
  for (const payload of [undefined, null, 7, "parley", []]) assert.equal(sdk.notificationOf(payload), undefined);
});

describe("pause", { concurrency: true }, () => {
  test("a message that arrives while the outbox drains is notified, even if a screen marks it as read", async () => {
    const { seen, host } = watched();
    const [ann, bob] = [await parley.online("ann1"), await phones.online("bob1", {}, host)];
    await bob.push.set({ provider: "fcm", address: "bob1", dataOnly: true });
    const [{ id }, other] = [await ann.createDirect("bob1"), await bob.createGroup("Other", [])];
    seen.held = [];
    await bob.send(other.id, "slow");
    const pausing = bob.pause(late);
    await ann.send(id, "Lunch?");
    await readable(() => shown(bob, id), ["Lunch?"]);
    await bob.markRead(id);
    const { last: seq } = bob.conversation(id)!;
    await eventually(
      () => notifications("bob1").filter((n) => n.action === "show"),
      [
        {
          action: "show",
          user: "bob1",
          conversation: id,
          tag: toUuid(id),
          seq,
          title: "ann1",
          body: "Lunch?",
          badge: 1,
          from: "ann1",
          unread: 1,
          total: 1,
          mention: false,
        },
      ],
    );
    assert.deepEqual([bob.connection.status, ann.conversation(id)!.tick(seq)], ["online", "sent"]);

    for (const send of seen.held.splice(0)) send();
    await pausing;
    assert.deepEqual([bob.connection, seen.open.size, bob.drafts(other.id).filter((d) => d.status !== "sent")], [paused, 0, []]);
    await eventually(async () => (await ann.presence(["bob1"]))[0]!.online, false);
    bob.resume();
    assert.equal(bob.connection.status, "connecting");
    await eventually(() => ann.conversation(id)!.tick(seq), "read");
    await until("the notification is removed", () =>
      notifications("bob1").some((n) => n.action === "remove" && n.conversation === id && n.badge === 0),
    );
  });

  test("an encrypted message gives generic text, and sends are queued until resume", async () => {
    const address = "ab".repeat(32);
    const [ann, bob] = [await new Device(parley, "ann2").online(), await phones.online("bob2")];
    const { id } = await ann.c.createDirect("bob2", { encrypted: true });
    await ann.say(id, "first");
    await readable(() => shown(bob, id), ["first"]);
    await bob.push.set({ provider: "apns", address });
    const { last } = bob.conversation(id)!;
    await bob.markRead(id);
    await bob.pause(late);
    await eventually(() => ann.c.conversation(id)!.tick(last), "read");
    await ann.say(id, "secret");
    await until("notified", () => notifications(address).some((n) => n.action === "show" && n.seq > last && n.body === "Neu"));
    await bob.send(id, "queued");
    bob.reconnect();
    assert.deepEqual([await shown(bob, id), bob.drafts(id)[0]!.status, bob.connection], [["first"], "queued", paused]);
    bob.resume();
    for (const c of [ann.c, bob]) await readable(() => shown(c, id), ["first", "secret", "queued"]);
  });

  test("it ends after its timeout, and resume followed by pause sends the outbox", async () => {
    const { seen, host } = watched();
    const ann = await phones.online("ann3", {}, host);
    const { id } = await ann.createGroup("Alone", []);
    seen.held = [];
    await ann.send(id, "stuck");
    await Promise.all([ann.pause(late), ann.pause(20)]);
    assert.deepEqual([ann.connection, ann.drafts(id)[0]!.status], [paused, "queued"]);
    seen.held = undefined;
    ann.resume();
    await ann.pause(late);
    assert.deepEqual([ann.connection, seen.made, await texts(await parley.online("ann3"), id)], [paused, 2, ["stuck"]]);
    for (const timeout of [-1, NaN, Infinity]) await assert.rejects(ann.pause(timeout), { code: "bad_request" });
  });

  test("it does not wait for a token, and no connection follows", async () => {
    const { seen, host } = watched();
    const token = parley.token("ann4");
    let give: ((token: string) => void) | undefined;
    let slow = false;
    const ann = await phones.online("ann4", { token: () => (slow && !give ? new Promise((resolve) => (give = resolve)) : token) }, host);
    await ann.pause();
    slow = true;
    ann.resume();
    await until("the token is asked for", () => !!give);
    await ann.pause();
    give!(token);
    await ann.send("1".repeat(32), "stored after the token arrived");
    assert.deepEqual([ann.connection, seen.made], [paused, 1]);
    ann.resume();
    await online(ann);
    assert.equal(seen.made, 2);
  });

  test("any order of pause, resume, reconnect and close delivers each message once", async () => {
    strictTest();
    const { seen, host } = watched();
    let ann = await phones.online("ann5", {}, host);
    const { id } = await ann.createGroup("Alone", []);
    const [sent, pauses]: [string[], Promise<void>[]] = [[], []];
    let seed = 41;
    const pick = (n: number) => (seed = (seed * 48_271) % 2_147_483_647) % n;
    const steps = [
      () => void pauses.push(ann.pause(pick(3) * 10)),
      () => ann.pause(5),
      () => ann.resume(),
      () => ann.resume(),
      () => ann.reconnect(),
      () => ann.send(id, sent[sent.push(`m${sent.length}`) - 1]!),
      () => new Promise((resolve) => setTimeout(resolve, pick(10))),
    ];
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < (process.env.LONG ? 2_000 : 80); i++) {
        await steps[pick(steps.length)]!();
        assert.ok(seen.open.size <= 1 && ann.connection.status !== "stopped", ann.connection.error?.message);
      }
      await Promise.all([ann.pause(late), ann.close(), ...pauses]);
      ann.resume();
      await ann.pause();
      assert.deepEqual([ann.connection.status, seen.open.size], ["stopped", 0]);
      ann = await phones.open("ann5", { directory: ann.directory }, host);
    }
    await readable(() => texts(ann, id), sent);
  });
});

test("pause sends the outbox and the read marks without a timer, as Android's background requires", { timeout: late }, async (t) => {
  await phones.close();
  const [ann, bob] = [await parley.online("ann6"), await phones.online("bob6", { encryption: false })];
  const { id } = await ann.createDirect("bob6");
  for (const text of ["one", "two"]) {
    await ann.send(id, text);
    await readable(async () => (await shown(bob, id)).at(-1), text);
  }
  const { last } = bob.conversation(id)!;
  const frozen = t.mock.method(globalThis, "setTimeout", () => undefined);
  await Promise.all([bob.markRead(id), bob.send(id, "bye"), bob.pause(late)]);
  frozen.mock.restore();
  assert.deepEqual(bob.connection, paused);
  await eventually(async () => [await shown(ann, id), ann.conversation(id)!.tick(last)], [["one", "two", "bye"], "read"]);
});
