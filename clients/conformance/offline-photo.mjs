// Queues a photo between two texts while offline, and kills the process. Later it reads the chat offline, with its names and photos.
import assert from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { marker } from "../../web/test/strict.mjs";
import { eventually, group, long, nodeActor, randomPhoto, reaches, rejects, written } from "./lab.mjs";

const browserActor = fileURLToPath(new URL("browser-actor.mjs", import.meta.url));
const details = { name: "湖.jpg", width: 4000, height: 3000, duration: 1500, waveform: [0, 255], thumbnail: "/9j/" };

/** Waits until a device shows exactly these texts and captions, and returns the messages. */
async function shows(client, id, lines) {
  const read = async () => written((await client.history(id)).items);
  await eventually(`${marker}the device shows the messages`, async () => (await read()).map((m) => m.text ?? m.caption), lines);
  return read();
}

async function assertPhoto(client, id, { attachments }, photo) {
  const file = await client.download(id, attachments[0].media);
  assert.ok((file.bytes ?? readFileSync(file.path)).equals(photo), "the device shows another photo");
}

async function rowsOf(client, id) {
  const { rows } = await client.firstTimeline(id);
  return rows.filter((row) => row.text);
}

export async function offlinePhoto(lab) {
  const stage = await lab.stage();
  const peer = long ? ["env", `TMPDIR=${lab.directory}`, process.execPath, browserActor] : nodeActor;
  const bob = await lab.online("bob", { actor: lab.startActor(peer), encryption: true });
  let ann = await lab.online("ann", { actor: lab.startActor(), encryption: true });
  await Promise.all([ann.setProfile({ name: "Ann Lee" }), bob.setProfile({ name: "Bob Marsh" })]);
  const ids = [await group(ann, bob), await group(ann, bob, true)];
  const [sent, received] = [randomPhoto(long ? 4_000_000 : 20_000), randomPhoto(20_000)];
  async function disconnect() {
    await stage.do({ stage: "refuse", actor: "ann", ms: 3_600_000 });
    await stage.do({ stage: "cut", actor: "ann" });
    await reaches(ann, "offline");
  }

  await disconnect();
  const path = join(lab.directory, "photo.jpg");
  for (const id of ids) {
    writeFileSync(path, sent);
    await ann.send(id, "before");
    const draft = await ann.sendFile(id, path, "photo", details);
    rmSync(path);
    await rejects(ann.sendFiles(id, [{ path }]), "no_media");
    await ann.send(id, "after");
    await assertPhoto(ann, id, draft, sent);
  }
  await ann.actor.kill();

  await stage.do({ stage: "clear", actor: "ann" });
  ann = await lab.online("ann", { encryption: true });
  for (const id of ids) {
    const [, message] = await shows(bob, id, ["before", "photo", "after"]);
    assert.deepEqual(message.attachments, [{ ...details, media: message.media[0], kind: "image", type: "image/jpeg", size: sent.length }]);
    await assertPhoto(bob, id, message, sent);
    await bob.sendFileBytes(id, received, "answer", details);
    const answer = (await shows(ann, id, ["before", "photo", "after", "answer"]))[3];
    for (const [field, value] of Object.entries(details)) assert.deepEqual(answer.attachments[0][field], value);
    await assertPhoto(ann, id, answer, received);
  }

  await disconnect();
  await ann.close();
  ann = await lab.open("ann", { encryption: true });
  for (const id of ids) {
    const rows = await rowsOf(ann, id);
    const lines = rows.map(({ senderName, text }) => `${senderName}: ${text}`);
    assert.deepEqual(lines, ["Ann Lee: before", "Ann Lee: photo", "Ann Lee: after", "Bob Marsh: answer"]);
    await assertPhoto(ann, id, rows[1], sent);
    await assertPhoto(ann, id, rows[3], received);
    assert.deepEqual((await ann.members(id)).map(({ name }) => name).sort(), ["Ann Lee", "Bob Marsh"]);
    assert.equal((await ann.profiles(["bob"]))[0].name, "Bob Marsh");
    await ann.editCaption(id, rows[1].message.seq, "lake");
    await ann.react(id, rows[1].message.seq, "👍");
    const { message } = (await rowsOf(ann, id))[1];
    assert.deepEqual([message.caption, message.reactions[0].emoji, message.pending], ["lake", "👍", true]);
  }

  await stage.do({ stage: "clear", actor: "ann" });
  ann.reconnect();
  for (const id of ids) {
    const reaction = async () => (await shows(bob, id, ["before", "lake", "after", "answer"]))[1].reactions[0]?.emoji;
    await eventually("the reaction arrives", reaction, "👍");
  }
}
