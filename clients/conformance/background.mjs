// A push starts the app's process: the client opens paused, and decrypts the notification without confirming the delivery.
import assert from "node:assert/strict";
import { mockFcm } from "./fcm.mjs";
import { direct, eventually, holds, reaches } from "./lab.mjs";
import { intoThePocket } from "./pocket.mjs";

async function startedByPush(lab) {
  const fcm = await mockFcm(lab);
  await lab.stage([...fcm.flags, "--notify-after", "200ms", "--notify-interval", "200ms", "--notify-unread-after", "0"]);
  const [ann, before] = await Promise.all(["ann", "bob"].map((user) => lab.online(user, { encryption: true })));
  const id = await direct(ann, before, true);
  const address = { provider: "fcm", address: "bobs-phone", dataOnly: true };
  await before.push.set(address);
  await before.close();

  const bob = await lab.open("bob", { encryption: true, paused: true });
  assert.equal((await bob.connection).paused, true);

  /** Sends a conversation's next text, and returns its push payload. */
  async function push(conversation, texts) {
    await ann.send(conversation, texts.at(-1));
    const { seq } = (await holds(ann, conversation, texts)).at(-1);
    const matches = (content) =>
      content.type === "message" && content.conversation.replaceAll("-", "") === conversation && content.seq === seq;
    const find = () => fcm.messages.find(({ data }) => matches(JSON.parse(data.parley)));
    await eventually("the message is pushed", () => find() !== undefined);
    return { seq, payload: JSON.stringify(find().data) };
  }

  /** On a slow machine, a call can reach its time limit and return the generic wording. */
  async function shows({ payload }, body) {
    await eventually("the notification has its text", async () => (await bob.readNotification(payload, { newMessage: "Neu" })).body, body);
    await eventually("the client has disconnected", async () => (await bob.connection).paused);
  }

  const first = await push(id, ["lunch? 🍕"]);
  assert.doesNotMatch(first.payload, /lunch/);
  await shows(first, "lunch? 🍕");
  await shows(await push(id, ["lunch? 🍕", "🙂".repeat(501)]), "🙂".repeat(500) + "…");
  const { delivered } = (await ann.members(id)).find(({ user }) => user === "bob");
  assert.ok(delivered < first.seq, "a paused client confirmed a delivery");

  const unseen = await ann.createGroup("garden", ["bob"], { encrypted: true });
  await shows(await push(unseen.id, ["welcome"]), "ann: welcome");
  await shows({ payload: first.payload.replace("bob", "eve") }, "Neu");
  assert.equal(await bob.readNotification("{}"), undefined);

  await bob.resume();
  await reaches(bob, "online");
  await bob.push.set({ ...address, hidePreview: true });
  assert.equal((await bob.readNotification(first.payload)).body, "New message");
  assert.ok(!(await bob.connection).paused);
}

export const tests = () => ({
  "started-by-a-push": startedByPush,
  "into-the-pocket": (lab) => intoThePocket(lab, false),
  "into-the-pocket-encrypted": (lab) => intoThePocket(lab, true),
});
