// Kills a sending client at random points, and checks what its peer has received.
import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { marker, strictly } from "../../web/test/strict.mjs";
import { direct, eventually, group, long, nodeActor, reaches, textOf, written } from "./lab.mjs";
import { offlinePhoto } from "./offline-photo.mjs";

const kills = Number(process.env.KILLS ?? (long ? 10 : 3));

/** How many messages one life sends to each conversation, at most. */
const burst = 8;

/** What was sent to a conversation: every text in order, and those whose `send` returned. */
class Ledger {
  attempted = [];
  accepted = new Set();

  constructor(id, kind) {
    Object.assign(this, { id, kind });
  }

  async send(client, text) {
    this.attempted.push(text);
    await client.send(this.id, text);
    this.accepted.add(text);
  }

  /** A send that was cut short may have arrived or not. All others must have, once and in order. */
  check(received) {
    const arrived = new Set(received);
    assert.deepEqual(
      received,
      this.attempted.filter((text) => this.accepted.has(text) || arrived.has(text)),
      `${marker}the ${this.kind} conversation`,
    );
  }
}

/**
 * Lives once. The moments of death alternate: while it writes its outbox, while it encrypts and transmits that, and
 * while it opens and recovers. They are counted in steps of the client, with a random delay within the step.
 */
async function live(lab, life, ledgers, timing) {
  const actor = lab.startActor();
  const moment = ["storing", "transmitting", "opening"][life % 3];
  let steps = randomInt(1, 2 * burst - 1);
  let trigger;
  const due = new Promise((resolve) => (trigger = resolve));
  const step = () => --steps === 0 && trigger(randomInt(15));

  const work = (async () => {
    await actor.call(undefined, "memory"); // the process has started
    if (moment === "opening") trigger(Math.random() * timing.untilOnline);
    const begun = performance.now();
    const ann = await lab.open("ann", { actor, encryption: true });
    assert.equal((await ann.state()).device, timing.device, "a kill made the client a new device");
    if (moment === "transmitting") {
      await reaches(ann, "online");
      timing.untilOnline = performance.now() - begun;
    }
    ann.on("draft", ({ draft }) => moment === "transmitting" && draft.status === "sent" && step());
    await Promise.all(
      ledgers.map(async (ledger) => {
        for (let i = 0; i < burst; i++) {
          await ledger.send(ann, `life ${life}, message ${i}`);
          if (moment === "storing") step();
        }
      }),
    );
    await eventually(
      "the outbox is sent",
      async () => (await Promise.all(ledgers.map(({ id }) => ann.drafts(id)))).flat().map(({ status }) => status),
      [],
    );
    trigger(0);
  })();

  await sleep(await Promise.race([due, work]));
  assert.ok(!actor.failed, "the actor ended by itself");
  await actor.kill();
  await work.catch((error) => {
    if (error.message !== "the actor ended with SIGKILL") throw error;
  });
}

async function killSender(lab) {
  const bob = await lab.online("bob", { actor: lab.startActor(nodeActor), encryption: true });
  const first = await lab.online("ann", { encryption: true });
  const ledgers = [new Ledger(await direct(first, bob), "plain"), new Ledger(await group(first, bob, true), "encrypted")];
  const timing = { device: (await first.state()).device, untilOnline: 0 };
  await first.close();

  for (let life = 0; life < kills; life++) {
    await live(lab, life, ledgers, timing);
    if (life % 25 === 24) console.log(`     ${life + 1} of ${kills} kills`);
  }

  const last = await lab.open("ann", { encryption: true });
  for (const ledger of ledgers) {
    await ledger.send(last, "the end");
    const events = () =>
      bob.seen
        .filter((event) => event.type === "messages" && event.id === ledger.id)
        .flatMap(({ items }) => written(items))
        .map(textOf);
    await strictly(() => eventually("the last message arrives", () => events().includes("the end")));
    // A key decrypts once. A message that reused one would be reported as unreadable, also if it were repaired later.
    ledger.check(events());
    const stored = [];
    for (let page = { to: 0, after: true }; page.after; stored.push(...written(page.items).map(textOf))) {
      page = await bob.history(ledger.id, { after: page.to, limit: 500 });
    }
    ledger.check(stored);
    assert.deepEqual(
      (await last.drafts(ledger.id)).filter(({ status }) => status === "failed"),
      [],
    );
    const sends = `${ledger.attempted.length} sends begun, ${ledger.accepted.size} returned, ${stored.length} arrived`;
    console.log(`     ${kills} kills, ${ledger.kind}: ${sends}`);
  }
}

export const tests = ({ all }) => ({ sender: killSender, ...((long || all) && { "offline-photo": offlinePhoto }) });
