// Measures a jump to a mention, a return to 1,001 unread chats and a send after 30 erasures: npm run bench:account
// The account has 5,000 chats and a group of 200,000 messages, of which 30,000 are unread. SCALE=10 makes it a tenth of that.
import assert from "node:assert/strict";
import { nodeStore } from "../src/sqlite-node.js";
import { next } from "./fake.js";
import { livedIn } from "./lived-in.mjs";
import { MeteredDevice } from "./metered.js";
import { Parley } from "./parley.js";
import { database } from "./sqlite.js";
import { until } from "./wait.js";

const scale = Number(process.env.SCALE ?? 100);
const parley = await Parley.start();
const account = await livedIn(parley, scale);
const { team, tickets, regulars } = account;
const d = new MeteredDevice(parley, account.user);
const open = () => d.open({ store: nodeStore(`${parley.dir}/device`, { database }), encryption: undefined as never });

async function report(name: string, run: () => Promise<unknown>): Promise<void> {
  const [cost, start, cpu] = [d.meter(), performance.now(), process.cpuUsage()];
  await run();
  const [ms, { user, system }, { requests, bytes }] = [performance.now() - start, process.cpuUsage(cpu), cost()];
  console.log(
    `${name}: ${ms.toFixed(0)} ms, ${((user + system) / 1000).toFixed(0)} ms of client CPU, ${requests} requests, ${bytes} bytes`,
  );
}

try {
  await open();
  await d.idle();
  await report(`jump to a mention among ${d.c.conversation(team)!.unread} unread`, async () => {
    const { message } = await d.c.findMention(team);
    assert.equal(message?.seq, account.mention);
    (await d.timeline(team, { around: message.seq })).close();
  });
  await d.c.close();

  const unread = tickets.slice(0, 10 * scale + 1);
  await account.write(unread);
  await report(`come back to ${unread.length} unread chats`, async () => {
    await open();
    await until("previews", () => unread.every((id) => d.c.conversation(id)!.unread > 0 && d.c.conversation(id)!.preview));
  });

  // The erasure pass must check all that the device holds.
  const held = 900 * scale;
  for (let after = 0; after < held; after += 500) await d.c.history(team, { after, limit: 500 });
  await d.c.close();
  const erased = regulars.slice(0, 30);
  for (const user of erased) await parley.admin("DELETE", `users/${user}`);
  await open();
  await next(d.c, "connection", ({ connection }) => connection.status === "syncing");
  const send = () => Promise.all([d.sends((q) => q.send), d.c.send(tickets[0]!, "Sorry for the wait")]);
  const known = () => d.c.conversations().filter((c) => c.peer?.user === "").length === erased.length;
  const reported = next(d.c, "profile", known);
  await report("a send leaves during the sync that reports the erasures", send);
  await reported;
  await report(`a send leaves after ${erased.length} erasures, with ${held} messages on the device`, send);
} finally {
  await parley.stop();
}
