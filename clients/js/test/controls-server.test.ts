// Slow mode, freezes and silences, against the real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Device, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const ten = Array.from({ length: 10 }, (_, i) => String(i + 1));

test("slow mode holds only its conversation, until it is lifted", async () => {
  const [ann, bob] = [await parley.online("ann"), await new Device(parley, "bob").online()];
  const [slow, other] = [(await ann.createGroup("slow", ["bob"])).id, (await ann.createGroup("other", ["bob"])).id];
  await ann.control(slow, { slowMode: 3600, permissions: { react: "nobody", invite: "member" } });
  const permissions = { react: "nobody", invite: "member" } as const;
  const controls = { frozen: false, frozenByBackend: false, locked: false, slowMode: 3600, permissions };
  await eventually(() => bob.c.conversation(slow)!.controls, controls);
  let refused = false;
  bob.incoming = (m) => {
    refused ||= m.error?.name === "slow_mode";
    return [m];
  };
  await Promise.all(ten.map((text) => bob.c.send(slow, text)));
  await until("a refusal", () => refused);
  await bob.say(other, "at once");
  await readable(() => shown(ann, slow), ["1"]);
  await ann.control(slow, { slowMode: 0, permissions: { react: "default", invite: "default" } });
  await readable(() => shown(ann, slow), ten);
  assert.equal(bob.c.conversation(slow)!.controls, undefined);
  await assert.rejects(ann.control(slow, { permissions: { send: "none" } }), { code: "bad_request" });
});

test("a channel's follower learns of a freeze and a silence", async () => {
  const [cat, dan] = [await parley.online("cat"), await parley.online("dan")];
  const { id } = await cat.createChannel("news");
  await dan.join((await cat.invite(id)).code);
  dan.watch([id]);
  for (const frozen of [true, false]) {
    await cat.control(id, { frozen });
    await eventually(() => dan.conversation(id)!.may, frozen ? ["read", "leave"] : ["read", "react", "leave"]);
  }
  const end = new Date(Date.now() + 3_600_000);
  await cat.silence(id, "dan", end);
  await eventually(() => dan.conversation(id)!.silencedUntil, end);
});
