// What the JavaScript SDK stores for offline use since 0.4.0: queued files, edits, reactions and replies, cached
// downloads, names, polls and threads. record-devices.mjs writes it, and resume-devices.mjs checks it.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { say, sees, until } from "./js-devices.mjs";

const held = (device, id) => device.run(async (c, id) => (await c.messages(id)).items, id);

/** Waits for a message, and returns it. */
export async function message(device, id, matches) {
  const history = async (c, id) => (c.conversation(id) ? (await c.history(id, { after: 0 })).items : []);
  const find = async () => (await device.run(history, id)).find(matches);
  await until(`a message of ${device.user} with ${matches}`, find);
  return find();
}

const hasFile = (user) => (m) => m.attachments?.[0]?.name === `${user}.txt`;

function sendFile(device, id) {
  const send = async (c, id, user) => {
    await c.sendFile(id, new TextEncoder().encode(`file of ${user}`), { name: `${user}.txt`, type: "text/plain" });
  };
  return device.run(send, id, device.user);
}

/** Reads the file of a message or a draft. */
async function contentOf(device, id, { attachments: [{ media }] }) {
  if (device.isPhone) return readFileSync((await device.run((c) => c.download(id, media))).path, "utf8");
  return device.run(async (c, id, media) => (await fetch(await c.url(id, media))).text(), id, media);
}

/** The author makes a group with a file, and a pinned poll with a vote and a reply. The devices store all that. */
export async function shareWork(author, devices, encrypted) {
  const members = ["gus", ...devices.map((device) => device.user)];
  const { id } = await author.run((c) => c.createGroup(encrypted ? "sealed" : "work", members, { encrypted }));
  await sendFile(author, id);
  await author.run((c) => c.sendPoll(id, "Lunch?", ["Soup", "Rice"]));
  const { seq: poll } = await message(author, id, (m) => m.poll);
  await author.run(async (c) => {
    await c.vote(id, poll, [1]);
    await c.pinMessage(id, poll, true);
    await c.send(id, "in the thread", { thread: poll, threadOnly: true });
  });
  for (const device of devices) {
    await sees(device, id, ["in the thread"]);
    await message(device, id, (m) => m.poll?.voters === 1);
    await contentOf(device, id, await message(device, id, hasFile(author.user)));
    await say(device, id, `typo of ${device.user}`);
    await device.run((c, user) => c.profiles([user]), author.user);
  }
  return { id, poll, author: author.user };
}

/** Fills the outbox of a device that is offline. */
export async function queueWork(device, group) {
  const { seq } = (await held(device, group.id)).find((m) => m.text === `typo of ${device.user}`);
  await sendFile(device, group.id);
  const queue = async (c, { id, poll }, seq, user) => {
    await c.send(id, `reply of ${user}`, { thread: poll, threadOnly: true, markdown: true, card: { type: "shop.order" } });
    await c.edit(id, seq, `edit of ${user}`);
    await c.react(id, seq, "👍");
  };
  await device.run(queue, group, seq, device.user);
}

/** Checks what a device shows before it connects. */
export async function checkStoredWork(device, { id, poll, author }) {
  const messages = await held(device, id);
  assert.equal(messages.find((m) => m.seq === poll).poll.options[1].count, 1);
  assert.equal(messages.find((m) => m.text === "in the thread").thread, poll);
  assert.ok(messages.find((m) => m.text === `edit of ${device.user}`).pending);
  assert.equal((await device.run((c, user) => c.profiles([user]), author))[0].name, "Author");
  const [draft] = await device.run((c, id) => c.drafts(id), id);
  assert.equal(await contentOf(device, id, draft), `file of ${device.user}`);
  if (device.isPhone) assert.equal(await contentOf(device, id, messages.find(hasFile(author))), `file of ${author}`, "the cached file");
}

/** Checks that a device reads what a user had queued. */
export async function checkSentWork(device, { id, poll }, user) {
  const file = await message(device, id, hasFile(user));
  assert.equal(await contentOf(device, id, file), `file of ${user}`);
  const reply = await message(device, id, (m) => m.text === `reply of ${user}`);
  assert.deepEqual([reply.thread, reply.threadOnly, reply.markdown, reply.card], [poll, true, true, { type: "shop.order" }]);
  assert.ok(reply.seq > file.seq, "a text waits for an earlier file");
  await message(device, id, (m) => m.text === `edit of ${user}` && !m.pending && m.reactions?.length === 1);
}
