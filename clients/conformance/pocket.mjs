// The phone goes into a pocket just after a 1 MB photo and a text, at 1 Mbit/s. Both must arrive without the app being opened again.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { direct, eventually, holds, nodeActor, randomPhoto } from "./lab.mjs";

const bytesPerMs = 125;

/** Starts a proxy that limits what a client sends to `url`. */
async function slowUplink(lab, url) {
  const { hostname, port } = new URL(url);
  const uplink = { bytes: 0 };
  async function* limit(chunks) {
    for await (const chunk of chunks) {
      await sleep(chunk.length / bytesPerMs);
      uplink.bytes += chunk.length;
      yield chunk;
    }
  }
  const proxy = createServer((client) => pipeline(client, limit, connect(Number(port), hostname), client, () => client.destroy()));
  await once(proxy.listen(0, hostname), "listening");
  lab.after(() => proxy.close());
  return Object.assign(uplink, { url: url.replace(`:${port}`, `:${proxy.address().port}`) });
}

/** Returns when the app's background work has ended. The React Native package starts that itself; the others do as the samples. */
async function leaveForeground(lab, client) {
  if (lab.command.join().includes("react-native")) {
    await client.setAppState("background");
    await eventually("the client has disconnected", async () => (await client.connection).paused);
    await eventually("the background work has ended", () => client.backgroundWork(), ["begin", "end"]);
  } else {
    const [drained] = await Promise.all([client.drainOutbox(540_000), client.pause()]);
    assert.deepEqual([drained, (await client.connection).paused], [true, true]);
  }
}

export async function intoThePocket(lab, encryption) {
  const uplink = await slowUplink(lab, (await (await lab.stage()).actor("ann")).url);
  const ann = await lab.online("ann", { actor: lab.startActor(), url: uplink.url, encryption });
  const bob = await lab.online("bob", { actor: lab.startActor(nodeActor), encryption });
  const id = await direct(ann, bob, encryption);
  const [path, photo] = [join(lab.directory, "photo.jpg"), randomPhoto(1_000_000)];
  writeFileSync(path, photo);
  await ann.sendFile(id, path);
  await ann.send(id, "on my way");
  await leaveForeground(lab, ann);
  await ann.actor.kill();

  const [{ media }] = await holds(bob, id, ["<image>", "on my way"]);
  assert.ok(readFileSync((await bob.download(id, media[0])).path).equals(photo));
  assert.ok(uplink.bytes > photo.length, "the photo has bypassed the slow uplink");
}
