// A store with keys that is opened without the MLS module for a while.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { messages, shown } from "./encrypted.js";
import { bareSdk, host, Phones, type Phone } from "./hosted.js";
import { Parley } from "./parley.js";
import { eventually, readable } from "./wait.js";

let parley: Parley;
let phones: Phones;

before(async () => {
  parley = await Parley.start();
  phones = new Phones(await bareSdk(parley.dir), parley);
});

after(async () => {
  await phones?.close();
  await parley.stop();
});

async function reopen(phone: Phone, mls: typeof host.mls): Promise<Phone> {
  await phone.close();
  return phones.online(phone.user, { directory: phone.directory }, { ...host, mls });
}

test("messages, edits and reactions that arrive without MLS are decrypted when it returns", async () => {
  const ann = await phones.online("ann");
  let bob = await phones.online("bob");
  const { id } = await ann.createDirect("bob");
  await ann.send(id, "plain");
  await readable(() => shown(bob, id), ["plain"]);
  await ann.describe(id, { encrypted: true });
  await ann.send(id, "before");
  await readable(() => shown(bob, id), ["plain", "before"]);
  const [plain, early] = await messages(bob, id);
  const emojis = async () => (await messages(bob, id))[0]!.reactions?.map((r) => r.emoji) ?? [];

  bob = await reopen(bob, undefined);
  await ann.send(id, "during");
  await eventually(async () => (await messages(bob, id)).length, 3);
  await bob.close();
  bob = await phones.open("bob", { directory: bob.directory, url: parley.url + "/offline" });
  await bob.encryption.status(id);
  const offline = (await bob.messages(id)).items.map((item) => item.type === "message" && item.text);
  assert.ok(offline.includes("before"), "what was decrypted earlier stays readable offline");
  bob = await reopen(bob, host.mls);
  await eventually(() => bob.conversation(id)?.preview?.text, "during");
  await readable(() => shown(bob, id), ["plain", "before", "during"]);
  assert.equal(bob.conversation(id)?.unread, 3);

  bob = await reopen(bob, undefined);
  await ann.edit(id, early!.seq, "edited");
  await ann.react(id, plain!.seq, "👍");
  await eventually(async () => (await emojis()).length, 1);
  bob = await reopen(bob, host.mls);
  await readable(() => shown(bob, id), ["plain", "edited", "during"]);
  await eventually(emojis, ["👍"]);
});
