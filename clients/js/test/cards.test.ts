// Cards, notices and external IDs, against the real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { cardView } from "../src/card.js";
import { locationMessage, toUuid, type Card, type Client } from "../src/index.js";
import { link, signIn } from "./accounts.js";
import { Device, messages, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const offer = (price: number): Card => ({ type: "shop.offer", price });
const nested = (levels: number): Card => ({ type: "a.b", deep: JSON.parse("[".repeat(levels - 1) + "]".repeat(levels - 1)) });
const cards = async (c: Client, id: string) => (await messages(c, id)).map((m) => m.card);

test("an invalid card is not queued, and is not shown", async () => {
  const ann = await parley.online("ann");
  const { id } = await ann.createGroup("g", []);
  const malformed = [
    [],
    "a.b",
    { type: 1 },
    { type: "location", latitude: 91, longitude: 0 },
    nested(17),
    { ...offer(1), x: "é".repeat(6144) },
  ];
  for (const card of malformed) assert.equal(cardView({ card: JSON.stringify(card) }), undefined);
  const misspelt = { type: "poll", question: "?", options: ["a", "b"], anonymus: true };
  for (const card of [...malformed, misspelt, { type: "offer" }, { type: "a.b", n: 1n }]) {
    await assert.rejects(ann.send(id, "text", { card: card as Card }), { code: "bad_card" });
  }
  await assert.rejects(ann.send(id, "", { card: offer(1) }), { code: "bad_card" });
  await assert.rejects(ann.send(id, "x".repeat(ann.bodyMax), { card: offer(1) }), { code: "too_large" });
  assert.throws(() => locationMessage({ latitude: NaN, longitude: 0 }), { code: "bad_card" });
  assert.deepEqual(ann.drafts(id), []);
  assert.deepEqual((await ann.send(id, "text", { card: nested(16) })).card, nested(16));
  await eventually(() => cards(ann, id), [nested(16)]);
});

test("forwarding keeps only a location, and an edit or a deletion removes a card", async () => {
  const ann = await parley.online("ann");
  const [from, to] = [(await ann.createGroup("from", [])).id, (await ann.createGroup("to", [])).id];
  const { text, card } = locationMessage({ latitude: 52.5, longitude: -13.25, name: "Depot" });
  assert.equal(text, "Depot\nhttps://www.openstreetmap.org/?mlat=52.5&mlon=-13.25");
  await ann.send(from, text, { card });
  await ann.send(from, "20?", { card: offer(20) });
  await eventually(() => cards(ann, from), [card, offer(20)]);
  for (const seq of [2, 3]) await ann.forward(from, seq, to);
  await eventually(() => cards(ann, to), [card, undefined]);
  await ann.edit(from, 2, text, { card: null });
  await ann.deleteForEveryone(from, [3]);
  await eventually(() => cards(ann, from), [undefined, undefined]);
});

test("a notice reaches a direct conversation, and its card changes without an edit mark", async () => {
  const [cat, dan] = [await parley.online("cat"), await new Device(parley, "dan").online()];
  const { id } = await cat.createDirect("dan");
  await cat.send(id, "hello");
  await readable(() => shown(dan.c, id), ["hello"]);
  const path = `conversations/${toUuid(id)}`;
  await parley.admin("POST", `${path}/send`, { from: "shop", notice: true, silent: true, text: "Paid", card: offer(1) });
  for (const c of [cat, dan.c]) await eventually(() => cards(c, id), [undefined, offer(1)]);
  await dan.c.close();
  await parley.admin("PATCH", `${path}/messages/2`, { card: offer(2) });
  await dan.open();
  for (const c of [cat, dan.c]) {
    await eventually(() => cards(c, id), [undefined, offer(2)]);
    const { from, text, notice, silent, editedAt } = (await messages(c, id))[1]!;
    assert.deepEqual([from, text, notice, silent, editedAt], ["shop", "Paid", true, true, undefined]);
  }
  const { unread, members } = cat.conversation(id)!;
  assert.deepEqual([unread, members!.map((m) => m.user)], [1, ["dan"]]);
});

test("an external ID works before the first sync, and a service account does not hold back the ticks", async () => {
  const users = [{ user: "buyer" }, { user: "seller" }, { user: "bot", service: true }];
  await parley.admin("POST", "conversations", { kind: "group", title: "Order", external_id: "Order-1", users });
  const order = "external:Order-1";
  const [seller, buyer] = [await parley.online("seller"), await parley.open("buyer")];
  assert.equal(buyer.conversation(order), undefined);
  await Promise.all(["one", "two"].map((text) => buyer.send(order, text)));
  await readable(() => shown(seller, order), ["one", "two"]);
  await seller.markRead(order);
  await eventually(() => buyer.conversation(order)!.tick(3), "read");
  assert.equal(buyer.conversation(order)!.backendOwned, true);
  assert.equal((await buyer.members(order)).find((m) => m.service)?.user, "bot");
  assert.equal((await buyer.profiles(["bot"]))[0]!.service, true);
  await assert.rejects(buyer.send("external:order-2", "lost"), { code: "unknown" });
});

test("an encrypted card is not sent in the clear, cannot be forged, and survives a backup, a resend and a link", async () => {
  const device = (user: string) => signIn(new Device(parley, user));
  const [eve, lost] = [await device("eve"), await device("fay")];
  const card = JSON.stringify(offer(0));
  lost.incoming = (m) => {
    for (const w of [m.message, m.amendment?.body, ...(m.page?.items.map((i) => i.message) ?? [])]) {
      if (w) Object.assign(w, { card, notice: true, silent: true, mentionsEveryone: true, markdown: true, failed: true });
    }
    return [m];
  };
  const { id } = await eve.c.createGroup("g", ["fay"], { encrypted: true });
  for (const price of [1, 2, 3])
    await eve.c.send(id, "offer", { card: offer(price), mentionsEveryone: price === 1, markdown: price === 1 });
  await eventually(() => cards(lost.c, id), [1, 2, 3].map(offer));
  const { seq } = (await messages(lost.c, id))[0]!;
  await eve.c.edit(id, seq, "kept");
  await eve.c.edit(id, seq + 1, "", { card: offer(20) });
  await eve.c.edit(id, seq + 2, "offer", { card: null });
  await eventually(() => cards(lost.c, id), [offer(1), offer(20), undefined]);
  assert.deepEqual(await shown(lost.c, id), ["kept", "offer", "offer"]);
  const flags = (await messages(lost.c, id)).map((m) => !!(m.notice || m.silent || m.mentionsEveryone || m.markdown || m.failed));
  assert.deepEqual(flags, [true, false, false]);

  const code = await lost.c.encryption.enableBackup();
  await lost.c.close();
  await eve.c.edit(id, seq + 2, "offer", { card: offer(30) });
  await eve.c.send(id, "missed", { card: offer(4), markdown: true });
  await until("the receipt", () => eve.c.drafts(id).length === 0);
  const restored = await device("fay");
  await restored.c.encryption.restore(code);
  const all = [1, 20, 30, 4].map(offer);
  await eventually(() => cards(restored.c, id), all);
  const linked = await link(restored, await device("fay"));
  await eventually(() => cards(linked.c, id), all);
  assert.equal((await messages(linked.c, id))[0]!.mentionsEveryone, true);
  const markdown = (await messages(linked.c, id)).map((m) => !!m.markdown);
  assert.deepEqual(markdown, [true, false, false, true]);
  assert.ok(!eve.requests.some((q) => q.send?.card || q.edit?.card !== undefined));
});
