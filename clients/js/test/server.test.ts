// Against the real server.
import assert from "node:assert/strict";
import { createECDH } from "node:crypto";
import { after, before, test } from "node:test";
import { MemoryStore, ParleyError } from "../src/index.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { next, record, sleep } from "./fake.js";
import { Parley, texts } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

test("two people, over both subprotocols: messages, ticks, counts", async () => {
  for (const subprotocol of ["proto", "json"] as const) {
    const [ann, bob] = [await parley.online(`ann-${subprotocol}`, { subprotocol }), await parley.online(`bob-${subprotocol}`, { subprotocol })];
    const { id, peer } = await ann.createDirect(bob.user);
    assert.equal(peer!.user, bob.user);
    const events = record(bob, "messages");
    const all = Array.from({ length: 100 }, (_, i) => `${i} 👋🏽 שלום <script>`);
    await Promise.all(all.map((t) => ann.send(id, t)));
    await ann.send(id, { kind: "image", data: new Uint8Array([0, 255]) });
    await until("received", () => bob.conversation(id)?.last === 101 && bob.conversation(id)!.unread === 101);
    await until("told", () => events.flatMap((e) => (e.type === "messages" ? e.items : [])).length === 101);
    assert.deepEqual(await texts(bob, id), all);
    const last = (await bob.history(id, { limit: 1 })).items[0]!;
    assert.ok(last.type === "message" && last.kind === "image" && last.data!.length === 2 && !last.own);
    await until("delivered", () => ann.conversation(id)!.tick(101) === "delivered");
    await bob.markRead(id, 50);
    assert.equal(bob.conversation(id)!.unread, 51);
    await until("read", () => ann.conversation(id)!.tick(50) === "read");
    assert.equal(ann.conversation(id)!.tick(51), "delivered");
    assert.equal(ann.drafts(id).length, 0);
  }
});

test("the server is killed in the middle of sends: nothing is missing, nothing is there twice", async () => {
  strictTest();
  const [ann, bob] = [await parley.online("ann-killed"), await parley.online("bob-killed")];
  const { id } = await ann.createDirect(bob.user);
  const [a, b]: [string[], string[]] = [[], []];
  for (let i = 0; i < 300; i++) {
    a.push(`a${i}`);
    b.push(`b${i}`);
    await ann.send(id, a.at(-1)!);
    await bob.send(id, b.at(-1)!);
    if (i === 100 || i === 200) {
      const down = parley.end(i === 100 ? "SIGKILL" : "SIGTERM").then(() => parley.run());
      for (let j = 0; j < 20; j++, await sleep(5)) {
        a.push(`a${i}.${j}`);
        await ann.send(id, a.at(-1)!);
      }
      await down;
    }
  }
  await until("all sent", () => ann.drafts(id).length + bob.drafts(id).length === 0);
  await until("all there", () => ann.conversation(id)!.last === a.length + b.length && bob.conversation(id)!.last === a.length + b.length);
  const fresh = await parley.online("bob-killed", { store: new MemoryStore() });
  for (const c of [ann, bob, fresh]) {
    const got = await texts(c, id);
    assert.deepEqual(got.filter((t) => t.startsWith("a")), a);
    assert.deepEqual(got.filter((t) => t.startsWith("b")), b);
  }
});

test("several devices of one user show the same", async () => {
  strictTest();
  const [phone, laptop, bob] = [await parley.online("ann-two"), await parley.online("ann-two"), await parley.online("bob-two")];
  const { id } = await phone.createDirect(bob.user);
  await phone.send(id, "from the phone");
  await until("there", () => laptop.conversation(id)?.preview?.text === "from the phone");
  assert.ok(laptop.conversation(id)!.preview!.own);
  await until("delivered", () => laptop.conversation(id)!.tick(1) === "delivered");
  await bob.send(id, "one");
  await bob.send(id, "two");
  await until("unread", () => laptop.conversation(id)!.unread === 2 && phone.conversation(id)!.unread === 2);
  await laptop.markRead(id);
  await until("read", () => phone.conversation(id)!.unread === 0);
  await phone.markUnread(id, true);
  await until("flagged", () => laptop.conversation(id)!.markedUnread);
  const forever = new Date(Date.now() + 1e12);
  await phone.mute(id, forever);
  await until("muted", () => laptop.conversation(id)!.mutedUntil?.getTime() === forever.getTime());
  await phone.mute(id, null);
  await until("not muted", () => laptop.conversation(id)!.mutedUntil === undefined);
});

test("groups: make, add, give roles, rename, remove, leave", async () => {
  const [ann, bob, cem] = [await parley.online("ann-group"), await parley.online("bob-group"), await parley.online("cem-group")];
  const g = await ann.createGroup("tëam", [bob.user]);
  assert.deepEqual([g.kind, g.title, g.role], ["group", "tëam", "owner"]);
  await until("added", () => bob.conversation(g.id)?.role === "member");
  await bob.send(g.id, "hi");
  await assert.rejects(bob.rename(g.id, "x"), (e) => e instanceof ParleyError && e.code === "not_allowed");
  await ann.addMembers(g.id, [cem.user]);
  await ann.setRole(g.id, bob.user, "admin");
  await until("admin", () => bob.conversation(g.id)!.role === "admin");
  await bob.rename(g.id, "the others");
  await until("renamed", () => cem.conversation(g.id)?.title === "the others");
  assert.deepEqual((await cem.members(g.id)).map((m) => `${m.user} ${m.role}`).sort(), ["ann-group owner", "bob-group admin", "cem-group member"]);
  assert.equal(cem.conversation(g.id)!.members!.length, 2);
  const page = await cem.history(g.id);
  assert.ok(page.items.some((i) => i.type === "withheld"), "what was before is not shown");
  const page2 = await ann.history(g.id);
  assert.deepEqual(page2.items.flatMap((i) => (i.type === "message" && i.event ? [i.event.type] : [])), ["created", "added", "role", "renamed"]);
  await bob.removeMembers(g.id, [cem.user]);
  await until("removed", () => cem.conversation(g.id)?.left !== false);
  const failed = next(cem, "draft", (e) => e.draft.status === "failed");
  await cem.send(g.id, "still here?");
  assert.equal((await failed).draft.error!.code, "not_member");
  await bob.leave(g.id);
  await until("left", () => bob.conversation(g.id)?.left !== false);
  await assert.rejects(ann.addMembers(g.id, ["nobody-knows-him"]), (e) => e instanceof ParleyError && e.code === "unknown_user");
});

test("messages are edited, deleted and reacted to, on devices that are there and that were not", async () => {
  for (const subprotocol of ["proto", "json"] as const) {
    const store = new MemoryStore();
    const ann = await parley.online(`ann-amends-${subprotocol}`, { subprotocol });
    const bob = await parley.online(`bob-amends-${subprotocol}`, { subprotocol });
    const away = await parley.online(bob.user, { subprotocol, store });
    const { id } = await ann.createDirect(bob.user);
    for (const text of ["one", "two", "three", "four"]) await ann.send(id, text, text === "four" ? { replyTo: 1, mentions: [bob.user] } : {});
    await until("there", () => [bob, away].every((c) => c.conversation(id)?.unread === 4 && c.conversation(id)!.mentions === 1));
    await away.close();
    await ann.edit(id, 1, "first");
    await ann.react(id, 1, "🎉");
    await bob.react(id, 1, "🎉");
    await ann.deleteForEveryone(id, [2]);
    await assert.rejects(bob.deleteForEveryone(id, [1]), (e) => e instanceof ParleyError && e.code === "not_allowed");
    await bob.markRead(id, 3);
    await bob.deleteForMe(id, [3]);
    const shows = async (c: typeof bob) => (await c.messages(id)).items.map((i) => (i.type !== "message" ? "-" : i.deleted ? "deleted" : `${i.text} ${i.reactions.map((r) => `${r.count}${r.mine}`).join()}`.trim()));
    const want = "first 2true,deleted,-,four";
    const back = await parley.online(bob.user, { subprotocol, store });
    for (const c of [bob, back]) {
      await eventually(async () => (await shows(c)).join(), want);
      await until("counted", () => c.conversation(id)!.unread === 1 && c.conversation(id)!.mentions === 1);
    }
    assert.deepEqual((await bob.edits(id, 1)).map((e) => e.text), ["one", "first"]);
    assert.deepEqual(await bob.badge(), { unread: 1, conversations: 1, mentions: 1, total: 1 });
    const fresh = await parley.online(bob.user, { subprotocol });
    assert.equal((await fresh.list()).conversations[0]!.preview!.text, "four");
  }
});

test("govern keeps the settings that it does not name, before a sync and in concurrent calls", async () => {
  const ann = await parley.online("ann-policy");
  const { id } = await ann.createGroup("garden", []);
  await ann.govern(id, { adminsSend: true });
  const fresh = await parley.open("ann-policy");
  await Promise.all([fresh.govern(id, { membersAdd: true }), fresh.govern(id, { membersEdit: true })]);
  await until("governed", () => ann.conversation(id)?.policy.membersEdit === true);
  const { adminsSend, membersAdd } = ann.conversation(id)!.policy;
  assert.deepEqual({ adminsSend, membersAdd }, { adminsSend: true, membersAdd: true });
});

test("groups that govern themselves, codes that lead there, channels, and who is blocked", async () => {
  const [ann, bob, cem] = [await parley.online("ann-governs"), await parley.online("bob-governs"), await parley.online("cem-governs")];
  const g = await ann.createGroup("garden", [bob.user]);
  await ann.describe(g.id, { description: "weeds", picture: "rose.png" });
  await ann.govern(g.id, { membersAdd: true });
  await until("governed", () => bob.conversation(g.id)?.policy.membersAdd === true && bob.conversation(g.id)!.picture === "rose.png");
  assert.equal(await bob.description(g.id), "weeds");
  const { code, left } = await bob.invite(g.id, { uses: 1, expires: new Date(Date.now() + 60_000) });
  assert.equal(left, 1);
  assert.deepEqual([(await cem.lookAtInvitation(code)).title, (await cem.lookAtInvitation(code)).size], ["garden", 2]);
  assert.equal((await cem.join(code)).id, g.id);
  await assert.rejects((await parley.online("dan-governs")).join(code), (e) => e instanceof ParleyError && e.code === "bad_invite");

  const channel = await ann.createChannel("news");
  assert.equal(channel.kind, "channel");
  const open = await ann.invite(channel.id);
  await bob.join(open.code);
  assert.equal((await ann.invitations(channel.id)).length, 1);
  await ann.takeBackInvitation(open.code);
  assert.equal((await ann.invitations(channel.id)).length, 0);

  await bob.pin(g.id, true);
  await bob.archive(channel.id, true);
  await until("pinned", () => bob.conversations()[0]!.pinned && bob.conversation(channel.id)!.archived);
  assert.deepEqual([(await bob.list()).pinned.map((v) => v.title), (await bob.list({ archived: true })).conversations.map((v) => v.title)], [["garden"], ["news"]]);
  const direct = await cem.createDirect(ann.user);
  assert.equal((await ann.block(cem.user, true)).blocked, true);
  await cem.send(direct.id, "hello?");
  await until("sent", () => cem.conversation(direct.id)!.last === 1);
  assert.equal((await ann.block(cem.user, false)).unread, 0);
  await Promise.all([ann.block(cem.user, true), ann.block(cem.user, false), ann.block(cem.user, true), ann.block(cem.user, false)]);
  assert.equal(ann.conversation(direct.id)!.blocked, false, "the last of several calls at once counts");
});

test("presence, typing and profiles", async () => {
  const [ann, bob] = [await parley.online("ann-live"), await parley.online("bob-live")];
  const { id } = await ann.createDirect(bob.user);
  await bob.send(id, "hello"); // presence is shared once bob has taken part
  await until("received", () => ann.conversation(id)!.last === 1);
  await bob.setProfile({ name: "Bob <b>", picture: "https://example.com/b.png" });
  assert.equal((await ann.profiles([bob.user]))[0]!.name, "Bob <b>");
  await until("named", () => ann.conversation(id)!.peer!.name === "Bob <b>");
  const online = next(ann, "presence", (e) => e.presence.user === bob.user && e.presence.online);
  ann.watch([id]);
  await online;
  const watches = next(bob, "presence", (e) => e.presence.user === ann.user); // is the answer
  bob.watch([id]);
  await watches;
  const writes = next(bob, "typing", (e) => e.active);
  ann.typing(id, true);
  assert.deepEqual([(await writes).user, (await writes).id], [ann.user, id]);
  const stops = next(bob, "typing", (e) => !e.active);
  ann.typing(id, false);
  await stops;
  const renamed = next(ann, "profile", (e) => e.profile.name === "Robert");
  await bob.setProfile({ name: "Robert" });
  await renamed;
  await until("renamed", () => ann.conversation(id)!.peer!.name === "Robert");
  const gone = next(ann, "presence", (e) => e.presence.user === bob.user && !e.presence.online);
  await bob.close();
  assert.ok(Math.abs((await gone).presence.lastSeen!.getTime() - Date.now()) < 60_000);
  const [again] = await ann.presence([bob.user]);
  assert.equal(again!.online, false);
  assert.equal((await ann.setProfile({ lastSeenTo: "nobody" })).lastSeenTo, "nobody");
});

test("a push address is stored, listed and removed", async () => {
  const c = await parley.online("ann-push"); // nobody writes to this user, so nothing is pushed
  assert.equal((await c.push.settings()).webKey.length, 65);
  const address = { provider: "web", address: "https://push.invalid/1", hidePreview: true } as const;
  await c.push.set({ ...address, p256dh: createECDH("prime256v1").generateKeys(), auth: new Uint8Array(16) });
  assert.deepEqual([(await c.push.settings()).registered, (await c.devices())[0]!.push], [address, "web"]);
  await assert.rejects(c.push.set({ provider: "apns", address: "ab".repeat(32) }), { code: "unsupported" });
  await c.push.remove();
  assert.equal((await c.push.settings()).registered, undefined);
});

test("devices are listed, and one that is shut out stops", async () => {
  const phone = await parley.online("ann-devices", { device: { name: "Ann's phone", platform: "test" } });
  const laptop = await parley.online("ann-devices");
  const list = await laptop.devices();
  assert.deepEqual(list.map((d) => [d.id, d.online, d.current]).sort(), [[phone.device, true, false], [laptop.device, true, true]].sort());
  assert.equal(list.find((d) => d.id === phone.device)!.name, "Ann's phone");
  const stopped = next(phone, "stopped");
  await laptop.revoke(phone.device);
  assert.equal((await stopped).error.code, "revoked");
});

test("a token that ends while connected is replaced; what waits is sent", async () => {
  let asked = 0;
  const began = performance.now();
  const ann = await parley.online("ann-expires", { token: () => (asked++, parley.token("ann-expires", 3)) });
  const bob = await parley.online("bob-expires");
  const { id } = await ann.createDirect(bob.user);
  for (let i = 0; i < 40; i++, await sleep(100)) await ann.send(id, String(i));
  await until("all sent", () => ann.drafts(id).length === 0);
  const seconds = (performance.now() - began) / 1_000; // a slow machine uses up more tokens
  assert.ok(asked >= 2 && asked <= 16 + seconds, `${asked} in ${seconds} s`);
  await until("all there", () => bob.conversation(id)?.last === 40);
  assert.deepEqual(await texts(bob, id), Array.from({ length: 40 }, (_, i) => String(i)));
});

test("the largest message there may be, and one that is larger", async () => {
  for (const subprotocol of ["proto", "json"] as const) {
    const ann = await parley.online(`ann-large-${subprotocol}`, { subprotocol });
    const bob = await parley.online(`bob-large-${subprotocol}`, { subprotocol });
    const { id } = await ann.createDirect(bob.user);
    const text = "é".repeat(ann.bodyMax / 2);
    await ann.send(id, text);
    await until("there", () => bob.conversation(id)?.preview?.text === text);
    await assert.rejects(ann.send(id, text + "x"), (e) => e instanceof ParleyError && e.code === "too_large");
  }
});

test("metadata, idempotency keys, external IDs and changes by the backend", async () => {
  const [ann, bob] = [await parley.online("ann-app"), await parley.online("bob-app", { subprotocol: "json" })];
  const options = { key: "team", metadata: { plan: "pro" } };
  const { id, metadata } = await ann.createGroup("ก".repeat(200), [bob.user], options);
  assert.deepEqual(metadata, { plan: "pro" });
  assert.equal((await ann.createGroup("ก".repeat(200), [bob.user], options)).id, id);
  await bob.send(id, "half \ud83d", { metadata: { half: "\ud83d" } });
  await until("received", () => ann.conversation(id)!.preview?.text === "half \ufffd");
  const m = ann.conversation(id)!.preview!;
  assert.deepEqual(m.metadata, { half: "\ufffd" });
  const { messages } = await parley.admin("GET", `conversations/${id}/messages?limit=1`);
  assert.equal((messages as { message_id: string }[])[0]!.message_id, m.messageId);
  await assert.rejects(bob.createDirect("half \ud83d"), { code: "unknown_user" });
  await ann.describe(id, { metadata: { plan: "free" } });
  await until("replaced", () => bob.conversation(id)!.metadata?.plan === "free");
  await ann.describe(id, { metadata: null });
  await until("removed", () => bob.conversation(id)!.metadata === undefined);
  await bob.mute(id, new Date(8.64e15));
  await until("muted", () => bob.conversation(id)!.mutedUntil?.getUTCFullYear() === 9999);

  const order = await parley.admin("POST", "conversations", { as: ann.user, kind: "group", title: "Order 17", external_id: "order-17" });
  assert.equal(await bob.findConversation("order-17"), undefined);
  assert.equal(await bob.findConversation("order-18"), undefined);
  await parley.admin("POST", `conversations/${String(order.id)}/members`, { users: [bob.user] });
  const found = (await bob.findConversation("order-17"))!;
  assert.equal(bob.conversation(String(order.id))!.externalId, "order-17");
  const added = (await bob.history(found.id)).items.at(-1)!;
  assert.ok(added.type === "message" && added.from === "" && added.event!.byOperator);
});

test("new members get the earlier messages, and users their own metadata", async () => {
  const [ann, bob] = [await parley.online("ann-history"), await parley.online("bob-history")];
  for (const [openHistory, shareHistory] of [[false, false], [true, false], [false, true]] as const) {
    const { id } = await ann.createGroup("Ticket", [], { openHistory });
    await ann.send(id, "earlier");
    await until("sent", () => ann.drafts(id).length === 0);
    await ann.addMembers(id, [bob.user], { shareHistory });
    await until("added", () => bob.conversation(id) !== undefined);
    assert.deepEqual(await texts(bob, id), openHistory || shareHistory ? ["earlier"] : []);
  }
  await parley.admin("POST", "users", { users: [{ user: ann.user, metadata: { plan: "pro" } }] });
  assert.deepEqual((await ann.setProfile({ name: "Ann" })).metadata, { plan: "pro" });
  assert.equal((await bob.profiles([ann.user]))[0]!.metadata, undefined);
});

test("a user is found by name, shows an uploaded picture, and is erased", async () => {
  const [ann, cem] = [await parley.online("ann-search"), await parley.online("u55")];
  const gif = Buffer.from("R0lGODlhAQABAIAAAP///wAAACwAAAAAAQABAAACAkQBADs=", "base64");
  const picture = await cem.uploadPicture(new Blob([gif], { type: "image/gif" }));
  await cem.setProfile({ name: "Cemal Yılmaz", picture });
  assert.deepEqual(await ann.searchUsers("cemal"), [{ user: "u55", name: "Cemal Yılmaz", picture }]);
  assert.deepEqual(Buffer.from(await (await fetch(await ann.pictureUrl(picture))).arrayBuffer()), gif);

  const { id } = await ann.createDirect("u55");
  await parley.admin("DELETE", "users/u55");
  await until("erased", () => ann.conversation(id)!.peer!.user === "");
  assert.deepEqual(ann.conversation(id)!.members!.map((m) => m.name + m.picture), [""]);
  await ann.send(id, "anyone there?");
  await until("refused", () => ann.drafts(id)[0]?.error?.code === "unknown_user");
});
