// A Kotlin device, a Swift device, a browser and the Go SDK share an encrypted group with photos.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually, knows, nodeActor, randomPhoto, textOf, written } from "./lab.mjs";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

async function encryptedGroup(lab, hosts) {
  const device = async (user, name, command) => ({
    user,
    name,
    client: await lab.online(user, { name, actor: lab.startActor(command), encryption: true }),
  });
  const phone = (user, name) => {
    if (!hosts.has(name)) console.log(`     no --host ${name}: the Node actor takes its place`);
    return device(user, name, hosts.get(name) ?? nodeActor);
  };
  const go = await device("cat", "Go", [lab.control.build("./internal/test/goactor")]);
  const chromium = ["env", `TMPDIR=${lab.directory}`, process.execPath, here("browser-actor.mjs")]; // its profile ends with the test
  const [browser, swift] = await Promise.all([device("ann", "browser", chromium), phone("bob", "Swift")]);
  const { id } = await swift.client.createGroup("holiday", ["ann", "cat"], { encrypted: true });
  const devices = [browser, swift, go];
  await Promise.all(devices.map(({ client }) => knows(client, id, true)));

  const posts = [];
  const lineOf = (m) => `${m.from}: ${m.kind === "image" ? `<${m.data}>` : textOf(m)}`;
  /** Waits until a device reads the whole conversation. */
  const read = async ({ name, client }) => {
    let messages;
    await eventually(
      `${name} reads every message`,
      async () => (messages = written((await client.history(id)).items)).map(lineOf),
      posts.map(({ line }) => line),
    );
    return messages;
  };
  const post = async ({ user, name, client }, when) => {
    const [text, photo, path] = [`${name} ${when} 📷`, randomPhoto(400_000), join(lab.directory, "photo.jpg")];
    writeFileSync(path, photo);
    await client.send(id, text);
    const media = await client.upload(id, name === "browser" ? photo : { path }, { type: "image/jpeg" });
    await client.send(id, { kind: "image", data: Buffer.from(text) }, { media: [media] });
    posts.push({ line: `${user}: ${text}` }, { line: `${user}: <${text}>`, photo });
    await Promise.all(devices.map(read));
  };
  const assertPhotos = async (reader) => {
    for (const [i, message] of (await read(reader)).entries()) {
      if (posts[i].photo === undefined) continue;
      const file = await reader.client.download(id, message.media[0]);
      assert.ok((file.bytes ?? readFileSync(file.path)).equals(posts[i].photo), `${reader.name} shows another photo for ${posts[i].line}`);
    }
  };

  for (const author of devices) await post(author, "before the link");

  const kotlin = await phone("ann", "Kotlin");
  assert.equal((await kotlin.client.encryption.account()).state, "unlinked");
  const code = await kotlin.client.encryption.linkCode();
  assert.equal((await browser.client.encryption.describeLink(code)).name, "Kotlin");
  await Promise.all([kotlin.client.encryption.awaitLink(), browser.client.encryption.link(code)]);
  assert.equal((await kotlin.client.encryption.account()).state, "linked");
  await knows(kotlin.client, id, true);
  await assertPhotos(kotlin);

  devices.unshift(kotlin);
  for (const author of devices) await post(author, "after the link");
  await Promise.all(devices.map(assertPhotos));
  await eventually(
    "all four are in one epoch, and trust every device",
    async () => {
      const statuses = await Promise.all(devices.map(({ client }) => client.encryption.status(id)));
      return [new Set(statuses.map(({ authenticator }) => authenticator)).size, statuses.flatMap(({ unverified }) => unverified ?? [])];
    },
    [1, []],
  );
  const numbers = await Promise.all(
    [
      [kotlin, "bob"],
      [browser, "bob"],
      [swift, "ann"],
    ].map(([{ client }, user]) => client.encryption.safetyNumber(id, user)),
  );
  assert.equal(new Set(numbers.map(({ number }) => number)).size, 1, "the safety numbers differ");
}

export const tests = ({ hosts }) => ({ "encrypted-group": (lab) => encryptedGroup(lab, hosts) });
