// End-to-end encryption, against a server whose replies are changed.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { fromHex } from "../src/wire/bytes.js";
import { marshal, unmarshal } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { agree, Device, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> => readable(() => shown(d.c, id), want);

async function pair(name: string, kind: "direct" | "group", encrypted = true): Promise<[Device, Device, string]> {
  const [ann, bob] = [await device("ann-" + name), await device("bob-" + name)];
  const { id } = await (kind === "direct"
    ? ann.c.createDirect(bob.user, { encrypted })
    : ann.c.createGroup("g", [bob.user], { encrypted }));
  await ann.say(id, "first");
  await reads(bob, id, ["first"]);
  return [ann, bob, id];
}

for (const fault of ["third", "replaced"]) {
  test(`a direct conversation claims no keys of a ${fault} user`, async () => {
    const [ann, bob, id] = await pair(fault, "direct");
    await ann.c.close();
    // Bob would rejoin each group that Ann creates without him, and she sends to no group with an unlisted user.
    if (fault === "replaced") await bob.c.close();
    ann.incoming = (m) => {
      const [members, devices] = [m.members?.members, m.group?.devices];
      const peer = members?.find((x) => x.user === bob.user);
      if (peer && fault === "third") members!.unshift({ ...peer, user: "eve" });
      else if (peer) peer.user = "eve";
      devices?.push({ ...devices[0]!, user: "eve", signatureKey: new Uint8Array(32) });
      return [m];
    };
    await ann.online();
    await ann.say(id, "second");
    assert.deepEqual(
      ann.requests.filter((q) => q.claimKeys?.devices.some((d) => d.user === "eve")),
      [],
    );
    assert.deepEqual((await ann.c.encryption.status(id)).waitingFor, []);
    if (fault === "third") await reads(bob, id, ["first", "second"]);
  });
}

test("an encrypted group is not shown as direct, and a conversation without an ID is not shown as encrypted", async () => {
  const [ann, , id] = await pair("kind", "group");
  ann.incoming = (m) => {
    if (!m.state) return [m];
    const state: wire.State = { ...m.state, kind: wire.CONVERSATION_DIRECT };
    return [
      { ...m, state },
      { replyTo: 0, state: { ...state, conversation: new Uint8Array() } },
    ];
  };
  await ann.c.describe(id, { encrypted: true }).catch(() => {}); // a request about the conversation without an ID ends the connection
  await eventually(
    () =>
      ann.c
        .conversations()
        .map((c) => [c.id, c.id && c.kind, c.encrypted])
        .sort(),
    [
      ["", "", false],
      [id, "group", true],
    ],
  );
});

test("a channel that the server calls encrypted shows no plaintext", async () => {
  const ann = await device("ann-channel");
  const { id } = await ann.c.createChannel("c");
  await ann.say(id, "plain");
  const other = new Device(parley, ann.user);
  other.incoming = (m) => {
    for (const state of [m.state, ...(m.syncPage?.states ?? [])]) if (state) state.encryptedSince = 1;
    return [m];
  };
  await other.online();
  await until("the channel", () => !!other.c.conversation(id)?.encrypted);
  await reads(other, id, ["<invalid>"]);
});

test("a page in the reply to another request is ignored", async () => {
  const [ann, bob, id] = await pair("bodies", "group");
  await ann.c.close();
  await bob.say(id, "second");
  const seq = bob.c.conversation(id)!.last;
  let page: wire.Page | undefined;
  let forged = 0;
  ann.incoming = (m) => {
    const item = m.page?.items.find((i) => i.message?.seq === seq);
    if (item)
      page = {
        ...m.page!,
        from: 1000,
        to: 1000,
        items: [{ ...item, message: { ...item.message!, seq: 1000, kind: wire.KIND_TEXT, text: "forged" } }],
      };
    if (!m.members || !page) return [m];
    forged++;
    return [{ replyTo: m.replyTo, page }];
  };
  await ann.online();
  await until("a page", () => !!page);
  await ann.c.removeMembers(id, [bob.user]);
  await until("forged replies to the core and the layer", () => forged >= 4);
  ann.incoming = (m) => [m];
  await ann.say(id, "third");
  assert.equal(ann.c.conversation(id)!.preview!.text, "third");
  await reads(ann, id, ["first", "second", "third"]);
});

test("a member list without a user does not hide their notice", async () => {
  const [ann, bob, id] = await pair("omitted", "group");
  const noticed = async () => (await ann.c.encryption.status(id)).notices.map((n) => n.user);
  ann.outgoing = (q) => void (q.sendNote = undefined); // a note would make Ann reset the group from the forged list
  await device(bob.user);
  await eventually(noticed, [bob.user]);
  ann.incoming = (m) => [
    m.members ? { ...m, members: { ...m.members, members: m.members.members.filter((x) => x.user !== bob.user) } } : m,
  ];
  const cem = "cem-omitted";
  await parley.online(cem); // has no keys, so a background commit cannot add this user to the group
  await ann.c.addMembers(id, [cem]);
  await eventually(async () => (await ann.c.encryption.status(id)).waitingFor, [cem]);
  assert.deepEqual(await noticed(), [bob.user]);
});

test("an edit, a reaction and an upload wait while encryption is turned on", async () => {
  const [ann, , id] = await pair("turning", "direct", false);
  const seq = ann.c.conversation(id)!.last;
  await Promise.all([
    ann.c.describe(id, { encrypted: true }),
    assert.rejects(ann.c.edit(id, seq, "secret"), { code: "too_late" }),
    ann.c.react(id, seq, "👍"),
    ann.c.upload(id, new Blob(["secret"], { type: "text/plain" })),
  ]);
  assert.deepEqual(
    ann.requests.filter((q) => q.edit?.text || q.react?.emoji || q.upload?.type === "text/plain"),
    [],
  );
});

const forgery = (id: string, seq: number, from: string): wire.Message =>
  unmarshal(
    "ServerMessage",
    marshal("ServerMessage", { message: { conversation: fromHex(id), seq, from, at: 1, kind: wire.KIND_TEXT, text: "forged" } }),
  ).message!;

test("plaintext that is pushed early does not take the place of an encrypted message", async () => {
  const [ann, bob, id] = await pair("planted", "direct", false);
  const seq = ann.c.conversation(id)!.last + 4;
  ann.incoming = (m) => (m.message?.text === "plain" ? [m, { replyTo: 0, message: forgery(id, seq, bob.user) }] : [m]);
  await bob.say(id, "plain");
  await until("the forgery", () => ann.c.conversation(id)!.last === seq);
  await bob.c.describe(id, { encrypted: true });
  await bob.say(id, "one", "two");
  await reads(ann, id, ["first", "plain", "one", "two"]);
});

for (const proof of ["listed", "sent", "decrypted"]) {
  test(`encryption cannot start long after a message that was ${proof}`, async () => {
    const [ann, bob, id] = await pair("late-" + proof, "direct", false);
    ann.incoming = (m) => {
      for (const state of [m.state, ...(m.syncPage?.states ?? [])]) {
        if (state?.encryptedSince) Object.assign(state, { encryptedSince: 50, last: proof === "listed" ? state.last : 50 });
      }
      for (const w of [m.message, ...(m.page?.items.map((i) => i.message) ?? [])]) {
        if (w?.event) w.event = undefined;
        if (w?.replyTo) Object.assign(w, { kind: wire.KIND_TEXT, text: "forged" });
      }
      return [m];
    };
    await ann.c.describe(id, { encrypted: true });
    // A page that arrives before Ann has the group would be taken as it is, because it precedes the false start.
    await agree(id, ann, bob);
    const secrets = proof === "listed" ? [] : ["secret"];
    await (proof === "sent" ? ann : bob).say(id, ...secrets);
    await bob.c.send(id, "reply", { replyTo: 1 });
    const held = async () =>
      (await ann.c.messages(id)).items.flatMap((i) => (i.type === "message" && i.kind !== "system" ? (i.unreadable ?? i.text) : []));
    await eventually(held, ["first", ...secrets, "invalid"]);
  });
}

test("a page that is held back until encryption is on is checked", async () => {
  const [ann, bob, id] = await pair("held", "direct", false);
  await ann.c.close();
  await bob.say(id, "plain");
  const seq = bob.c.conversation(id)!.last + 3;
  let [pages, held]: [number, wire.ServerMessage | undefined] = [0, undefined];
  ann.incoming = (m) => {
    // The first page looks encrypted, so that the client asks for the state and then for the page again.
    if (m.page && ++pages === 1) m.page.items[0]!.message!.data = fromHex("0001000220");
    if (m.page && pages === 2) held = { ...m, page: { ...m.page, from: seq, to: seq, items: [{ message: forgery(id, seq, bob.user) }] } };
    if (m.message?.replyTo) return [held!, m];
    return m.page && pages === 2 ? [] : [m];
  };
  await ann.online();
  await until("the page", () => !!held);
  await ann.c.describe(id, { encrypted: true });
  await bob.say(id, "secret");
  await ann.c.encryption.status(id);
  await bob.c.send(id, "reply", { replyTo: 1 });
  await eventually(() => ann.c.conversation(id)!.last, seq);
  await reads(ann, id, ["first", "plain", "secret", "reply"]);
});

test("a list's preview is checked even if the session ends with the reply", async () => {
  const [ann, bob, id] = await pair("preview", "direct");
  // The device has no preview of its own: it has deleted every message.
  ann.incoming = (m) => {
    if (!m.listPage) return [m];
    m.listPage.states[0]!.preview = forgery(id, 9, bob.user);
    const others = ann.requests.filter((q) => q.id && q.id !== m.replyTo).map((q) => ({ replyTo: q.id, done: {} }));
    return [{ replyTo: 0, goingAway: { retryAfterMs: 1 } as wire.GoingAway }, ...others, m];
  };
  await ann.c.markRead(id, ann.c.conversation(id)!.last);
  await ann.c.deleteForMe(id, { from: 1, to: 9 });
  const { conversations } = await ann.c.list();
  assert.deepEqual(
    conversations.map((c) => [c.encrypted, c.preview?.text]),
    [[true, undefined]],
  );
});

test("turning encryption on fails if the server does not report it", async () => {
  const [ann, , id] = await pair("unreported", "direct", false);
  ann.outgoing = (q) => {
    if (q.describe) q.describe.encrypt = false;
  };
  ann.incoming = (m) => [m.error ? { replyTo: m.replyTo, done: {} } : m];
  await assert.rejects(ann.c.describe(id, { encrypted: true }), { code: "unavailable" });
});
