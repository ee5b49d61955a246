// An ordinary chat with files over links that drop, throttle and stall. SEED repeats the choices, though not their timing.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, describe, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { withLatency, type Link } from "../../../web/test/realistic.mjs";
import type { Message } from "../src/index.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { agree, Device, messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, timeout, until } from "./wait.js";

const long = process.env.LONG === "1";
let parley: Parley;
let count = 0;

before(async () => (parley = await Parley.start()));
after(() => parley.stop());

/** Two users in a group, each behind a link of their own. */
async function chat(t: TestContext, encrypted: boolean) {
  async function user(name: string) {
    const net = await withLatency(Number(parley.address.split(":")[1]));
    const device = await new Device(parley, name + count++).online({ url: net.socket });
    t.after(() => device.c.close().finally(net.close));
    return { net, device, c: device.c };
  }
  const [ann, bob] = [await user("ann"), await user("bob")];
  const { id } = await ann.c.createGroup("Train", [bob.c.user], { encrypted });
  await until("Bob has the group", () => bob.c.conversation(id));
  if (encrypted) await agree(id, ann.device, bob.device);
  const fileOf = async ({ media }: Message) => Buffer.from(await (await fetch(await bob.c.url(id, media[0]!))).arrayBuffer());
  return { ann, bob, id, fileOf };
}

const lineOf = (m: Message): string => m.text ?? m.caption ?? "unreadable";

describe("a bad network", { concurrency: true }, () => {
  for (const encrypted of [false, true]) {
    const kind = encrypted ? "encrypted" : "plain";

    test(`${kind}: a chat with files keeps its order, and loses and repeats nothing`, async (t) => {
      strictTest();
      let seed = Number(process.env.SEED ?? (long ? (Date.now() % 1e9) + 1 : 1));
      t.diagnostic(`SEED=${seed}`);
      const below = (n: number) => (seed = (seed * 48_271) % 2_147_483_647) % n;
      const { ann, bob, id, fileOf } = await chat(t, encrypted);
      const files = new Map<string, Buffer>();
      const written = new Map([ann, bob].map((user) => [user, [] as string[]]));
      const faults = [
        (net: typeof ann.net) => net.drop(),
        ({ link }: typeof ann.net) => (link.dropEvery = 700_000 + below(1e6)),
        ({ link }: typeof ann.net) => (link.rate = 500_000 + below(4e6)),
        ({ link }: typeof ann.net) => {
          link.stalled = true;
          setTimeout(() => (link.stalled = false), below(long ? 15_000 : 400));
        },
      ];
      for (let step = 0; step < (long ? 120 : 24); step++) {
        const [user, line] = [below(2) ? ann : bob, `line ${step}`];
        written.get(user)!.push(line);
        if (step % 4 === 0) {
          files.set(line, randomBytes(step % 12 === 0 ? 1_100_000 + below(600_000) : 1 + below(300_000)));
          await user.c.sendFile(id, files.get(line)!, { caption: line });
        } else {
          await user.c.send(id, line);
        }
        if (step % 3 === 0) faults[(step / 3) % faults.length]!((below(2) ? ann : bob).net);
        await sleep(below(long ? 1_000 : 150));
      }
      await until("the outboxes are empty", () => [ann, bob].every(({ c }) => c.drafts(id).length === 0), timeout(240_000));
      for (const { net } of [ann, bob]) Object.assign(net.link, { rate: Infinity, dropEvery: Infinity });
      for (const { c } of [ann, bob]) {
        for (const [author, lines] of written) {
          await eventually(async () => (await messages(c, id)).filter((m) => m.from === author.c.user).map(lineOf), lines);
        }
      }
      const all = await messages(bob.c, id);
      assert.deepEqual((await messages(ann.c, id)).map(lineOf), all.map(lineOf));
      for (const m of all.filter((m) => files.has(lineOf(m)))) assert.ok((await fileOf(m)).equals(files.get(lineOf(m))!), lineOf(m));
    });

    /** Sends a file and a text, and returns the bytes that have left the device. */
    async function cost(t: TestContext, size: number, link: Partial<Link>, dropEvery?: number): Promise<number> {
      const { ann, bob, id, fileOf } = await chat(t, encrypted);
      const [file, began, before] = [randomBytes(size), Date.now(), ann.net.up.bytes];
      Object.assign(ann.net.link, link);
      const drops = dropEvery && setInterval(ann.net.drop, dropEvery);
      t.after(() => clearInterval(drops));
      await Promise.all([ann.c.sendFile(id, file, { caption: "file" }), ann.c.send(id, "I will be late")]);
      await eventually(async () => (await messages(bob.c, id)).map(lineOf), ["file", "I will be late"]);
      const bytes = ann.net.up.bytes - before;
      t.diagnostic(`${size} bytes arrived in ${((Date.now() - began) / 1000).toFixed(1)} s, for ${bytes} bytes sent`);
      assert.ok((await fileOf((await messages(bob.c, id))[0]!)).equals(file));
      return bytes;
    }

    const skip = !long && "runs with LONG=1";

    test(`${kind}: 5 MB at 2 Mbit/s with a drop every 12 s cost at most 6.5 MB`, { skip }, async (t) => {
      assert.ok((await cost(t, 5e6, { rate: 250_000 }, 12_000)) <= 6.5e6);
    });

    test(`${kind}: 400 kB arrive at 50 kbit/s`, { skip }, async (t) => {
      assert.ok((await cost(t, 400_000, { rate: 6_250 })) <= 520_000);
    });
  }
});
