// Visits to rooms and their limits, against the real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { visitRoom, type Client, type RoomVisitState } from "../src/index.js";
import { Parley, texts } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

/** Creates a room that `host` owns, and has a user of the same name as the room visit it. */
async function visited(name: string, beforehand?: (c: Client) => Promise<unknown>) {
  const [host, c] = [await parley.online(`${name}-host`), await parley.online(name)];
  const controls = { public: true, permissions: { send: "member" } };
  await parley.admin("POST", "conversations", { as: host.user, kind: "channel", title: name, external_id: name, controls });
  await beforehand?.(c);
  const states: RoomVisitState[] = [];
  const visit = visitRoom(c, name, (s) => states.push(s));
  const id = await until("the join", () => states[0]?.id);
  const followers = async () => (await parley.admin("GET", `conversations/external:${name}`))["followers"] ?? 0;
  return { host, c, id, visit, states, followers };
}

test("a visit ends after its drafts, also when the client closes, but an earlier follower stays", async () => {
  const guest = await visited("guest");
  await guest.c.send(guest.id, "bye");
  await guest.visit.close();
  assert.equal(await guest.followers(), 0);
  await readable(() => texts(guest.host, guest.id), ["bye"]);

  const closing = await visited("closing");
  await closing.c.close();
  await eventually(closing.followers, 0);

  const regular = await visited("regular", (c) => c.joinRoom("regular"));
  await regular.visit.close();
  assert.equal(await regular.followers(), 1);
});

test("a visit joins again only after another device has left", async () => {
  const [own, removed, banned, other] = [await visited("own"), await visited("removed"), await visited("banned"), await visited("other")];
  await own.c.leave(own.id);
  await removed.host.removeMembers(removed.id, ["removed"]);
  await banned.c.send(banned.id, "spam");
  await readable(() => texts(banned.host, banned.id), ["spam"]);
  await banned.host.ban(banned.id, "banned", { deleteMessages: true, until: new Date(Date.now() + 3_600_000) });
  await readable(() => texts(banned.host, banned.id), []);
  const device = await parley.online("other");
  for (const joins of [2, 3]) {
    await device.leave(other.id);
    await eventually(() => other.states.length, joins);
  }
  for (const { states, followers } of [own, removed, banned]) assert.deepEqual([states.length, await followers()], [1, 0]);

  await until("the ban has arrived", () => banned.c.conversation(banned.id)?.left ?? true);
  const refusal = (name: string) => new Promise((resolve) => void visitRoom(banned.c, name, ({ error }) => resolve(error?.code)));
  assert.deepEqual([await refusal("banned"), await refusal("missing")], ["not_allowed", "bad_invite"]);
  await banned.host.unban(banned.id, "banned");
  assert.equal((await banned.c.joinRoom("banned")).left, false);
});

test("a room's limits are set, stored and lifted", async () => {
  const ann = await parley.online("limits-ann");
  const { id } = await ann.createChannel("Limits");
  const limits = () => [ann.conversation(id)!.controls?.maxLength, ann.conversation(id)!.controls?.joinedBefore?.getTime()];
  await ann.control(id, { maxLength: 5, joinedBefore: new Date(1_000), slowMode: 3 });
  await eventually(() => [...limits(), ann.conversation(id)!.controls?.slowMode], [5, 1_000, 3]);
  for (const bad of [{ maxLength: -1 }, { maxLength: 0.5 }, { maxLength: NaN }, { maxLength: 2 ** 32 }, { joinedBefore: new Date(NaN) }]) {
    await assert.rejects(ann.control(id, bad), { code: "bad_request" });
  }
  await ann.control(id, { maxLength: 0, joinedBefore: new Date(0) });
  await eventually(limits, [undefined, undefined]);
});
