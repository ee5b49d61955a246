// Records encrypted backups for record-data.mjs, which the server keeps as user files: that of kim by the Go SDK, and
// that of lea by the JavaScript SDK. Their conversation also has notes, device lists, a poll, a quoted report and an erased member.
import { randomBytes } from "node:crypto";
import { idOf, say, sees, until } from "./js-devices.mjs";

/** Returns the recovery codes, and the texts that both backups have. No store of these devices is kept. */
export async function recordBackups({ sdk, chat, call }) {
  const [lea, max] = await Promise.all([sdk.node("lea", "discarded"), sdk.node("max", "discarded")]);
  await Promise.all([lea, max].map(sdk.hasKeys));
  const texts = ["kim before the backup", "lea before the backup: Grüße 🌍"];
  await chat("kim", "discarded", ["/group vault lea max", "/encrypt", texts[0]]);
  const conversation = await idOf(lea, "vault");
  await sees(lea, conversation, [texts[0]]);
  await say(lea, conversation, texts[1]);
  await say(lea, conversation, "a typo");
  await say(max, conversation, "max is erased later");
  await sees(lea, conversation, ["max is erased later"]);

  const items = await lea.run(async (c) => (await c.history(conversation, { after: 0 })).items);
  const seqOf = (text) => items.find((item) => item.text === text).seq;
  const hasConfirmed = async (c) => !(await c.encryption.lacking(conversation, seqOf(texts[1]))).includes("max");
  await until("a note from max", () => lea.run(hasConfirmed));
  await lea.run((c) => c.report(conversation, [seqOf(texts[0])], "quoted", [texts[0]]));

  await lea.run((c) => c.edit(conversation, seqOf("a typo"), "edited"));
  const poll = await recordPoll(conversation, lea, max);
  await call("kim", `PUT /v1/conversations/${conversation}/messages/${poll}/pin`);

  const deleted = await lea.run(async (c) => (await c.createGroup("deleted", ["max"], { encrypted: true })).id);
  await say(lea, deleted, "purged with its group log");
  await call("", `DELETE /v1/admin/conversations/${deleted}`);

  const printed = await chat("kim", "discarded", ["/to vault", "/history", "/backup on", "/yes"]);
  const codes = { kim: recoveryCodeIn(printed), lea: await lea.run((c) => c.encryption.enableBackup()) };
  await lea.run((c) => c.logOut());
  await resetGroup(sdk, max);
  await call("", "DELETE /v1/admin/users/max?messages=true");
  return { conversation, texts, codes, poll };
}

/** Sends a poll with a reply, and closes it after two votes. Returns its sequence. */
async function recordPoll(id, author, voter) {
  const pollOf = (device) => device.run(async (c) => (await c.history(id, { after: 0 })).items.find((item) => item.poll));
  await author.run((c) => c.sendPoll(id, "Lunch?", ["Soup", "Rice"]));
  for (const device of [author, voter]) await until("the poll", () => pollOf(device));
  const { seq } = await pollOf(author);
  await voter.run((c) => c.vote(id, seq, [0]));
  await author.run(async (c) => {
    await c.vote(id, seq, [1]);
    await c.react(id, seq, "👍");
    await c.send(id, "in the thread", { thread: seq, threadOnly: true });
  });
  await sees(author, id, ["in the thread"]);
  await until("both votes", async () => (await pollOf(author)).poll.voters === 2);
  await author.run((c) => c.closePoll(id, seq));
  return seq;
}

/** Closes a device, and replaces the MLS group of a conversation of its own. The SDKs do that only after a fault. */
async function resetGroup(sdk, device) {
  const [{ id }, deviceId] = await device.run(async (c) => [await c.createGroup("reset", [], { encrypted: true }), c.device]);
  await say(device, id, "before the reset");
  await device.close();
  const bytes = Buffer.from(id.replaceAll("-", ""), "hex");
  const [conversation, group] = [bytes, Buffer.concat([bytes, randomBytes(16)])].map((b) => b.toString("base64"));
  const { version, latest } = (await sdk.request(device.user, deviceId, { group: { conversation } })).group;
  const { tree, groupInfo } = latest.handshake;
  const handshake = { type: "HANDSHAKE_CREATE", version, group, tree, groupInfo };
  await sdk.request(device.user, deviceId, { commit: { conversation, handshake } });
}

function recoveryCodeIn(printed) {
  const code = /^\* recovery code: (.+)$/m.exec(printed);
  if (!code) throw new Error(`parley chat printed no recovery code:\n${printed}`);
  return code[1];
}
