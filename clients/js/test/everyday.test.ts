// What everyday actions cost in a lived-in account, and in one of ten times its size. LONG=1 uses 500 and 5,000 chats.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Device } from "./encrypted.js";
import { livedIn, type Account } from "./lived-in.mjs";
import { MeteredDevice, type Cost } from "./metered.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

const scales = process.env.LONG ? [10, 100] : [1, 10];
/** With this limit, even the smallest account has missed more than a device catches up on. */
const options = { catchUpMax: 100 };

interface Action {
  readonly name: string;
  readonly mayGrow: readonly (keyof Cost)[];
  /** For the larger account. It holds where one request serves many chats. */
  readonly requestsMax?: (a: Account) => number;
  /** Runs while the app is closed. Opening the app is then part of the action. */
  readonly away?: (a: Account) => unknown;
  readonly run?: (d: MeteredDevice, a: Account) => Promise<unknown>;
}

const all = ["requests", "bytes", "reads"] as const;
const batched = (a: Account) => 30 + a.tickets.length / 25;
/** 1,000 chats at a scale of 100. */
const busy = (a: Account) => a.tickets.slice(0, a.tickets.length / 4.5);

const actions: readonly Action[] = [
  { name: "sign in", mayGrow: all, requestsMax: (a) => 20 + batched(a), away: () => {}, run: settleIn },
  { name: "reload", mayGrow: ["reads"], away: () => {} },
  { name: "come back", mayGrow: all, requestsMax: batched, away: (a) => a.write(busy(a)), run: awaitPreviews },
  { name: "open a chat", mayGrow: [], run: (d, a) => openChat(d, a.team, 32) },
  { name: "open a chat with long threads", mayGrow: [], run: (d, a) => openChat(d, a.threads, 21) },
  { name: "open an encrypted chat", mayGrow: [], run: (d, a) => openChat(d, a.encrypted[0]!, 3) },
  { name: "jump to a mention", mayGrow: [], run: jumpToMention },
  { name: "search", mayGrow: all, requestsMax: batched, run: search },
  { name: "browse files", mayGrow: ["requests"], requestsMax: batched, run: browseFiles },
  { name: "find a person", mayGrow: [], run: findPerson },
  { name: "send", mayGrow: [], run: (d, a) => d.say(a.team, "Done") },
  { name: "mark all as read", mayGrow: ["requests", "bytes"], requestsMax: batched, run: markAllRead },
];

/** What may pass between a send and its leaving, at any size: about one page of the other action. */
const sendMax: Cost = { requests: 20, bytes: 200_000, reads: 1_000 };
/** Sequences take more bytes in a longer chat, and acknowledgements can share a request. */
const slack: Cost = { requests: 3, bytes: 1_500, reads: 10 };

/** Shows the rows of the chats that are opened later, and fills the encrypted ones. */
async function settleIn(d: MeteredDevice, a: Account) {
  d.c.previews([a.team, a.threads]);
  for (const id of a.encrypted) await d.say(id, `A confidential ${a.commonWord}`);
}

function awaitPreviews(d: MeteredDevice, a: Account) {
  return until("previews", () => busy(a).every((id) => d.c.conversation(id)!.preview?.text === "Is there any news?"));
}

async function openChat(d: MeteredDevice, id: string, rows: number) {
  const timeline = await d.timeline(id);
  assert.equal(timeline.state.rows.length, rows);
  timeline.close();
}

async function jumpToMention(d: MeteredDevice, a: Account) {
  const { message } = await d.c.findMention(a.team);
  assert.equal(message?.seq, a.mention);
  (await d.timeline(a.team, { around: a.mention })).close();
}

async function search(d: MeteredDevice, a: Account) {
  assert.equal((await d.c.search(a.commonWord, { limit: 30 })).hits.length, 30);
}

async function browseFiles(d: MeteredDevice, a: Account) {
  assert.equal((await d.c.search("", { conversation: a.team, kind: "image", limit: 24 })).hits.length, 24);
  assert.equal((await d.c.search("", { conversation: a.team, kind: "document" })).hits.length, 1);
}

async function findPerson(d: MeteredDevice, a: Account) {
  const found = (await d.c.searchMembers("quillfeather")).map(({ profile, conversation }) => [profile.user, conversation]);
  assert.deepEqual(found, [[a.oldCustomer.user, a.tickets[0]]]);
}

async function markAllRead({ c }: MeteredDevice) {
  await Promise.all(c.conversations().flatMap(({ id, last, totalUnread }) => (totalUnread ? c.markRead(id, last) : [])));
  await eventually(async () => (await c.badge()).total, 0);
}

/** Returns the cost of an action with a send during it, and how much of that passed before the message left. */
async function measure({ away, run }: Action, d: MeteredDevice, a: Account) {
  if (!away) {
    if (d.c.connection.status === "stopped") await d.online(options);
    await d.idle();
  }
  await away?.(a);
  const total = d.meter();
  const online = away && d.online(options);
  try {
    if (away) await d.sends((q) => q.sync);
    const sending = async () => {
      const wait = d.meter();
      const leaves = d.sends((q) => q.send?.text === "One moment").then(wait);
      await d.say(a.tickets.at(-1)!, "One moment");
      return leaves;
    };
    const [, send] = await Promise.all([online ? online.then(() => run?.(d, a)) : run!(d, a), sending()]);
    await d.idle();
    return { cost: total(), send };
  } finally {
    if (away) await d.c.close(); // it sends the remaining marks, so that the next action does not
  }
}

let parley: Parley;
let agents: [MeteredDevice, Account][];

async function agentAt(scale: number): Promise<[MeteredDevice, Account]> {
  const user = `agent${scale}`;
  await (await new Device(parley, `${user}-colleague`).online()).c.close(); // an encrypted message needs a recipient with keys
  return [new MeteredDevice(parley, user), await livedIn(parley, scale, user, !process.env.LONG)];
}

before(async () => {
  parley = await Parley.start();
  agents = await Promise.all(scales.map(agentAt));
});

after(() => parley.stop());

for (const action of actions) {
  test(action.name, async (t) => {
    const [small, large] = await Promise.all([measure(action, ...agents[0]!), measure(action, ...agents[1]!)]);
    t.diagnostic(all.map((k) => `${k} ${small.cost[k]} → ${large.cost[k]} (${large.send[k]} before the send)`).join(", "));
    // Every sync repeats the chats that were left in the current hour, which here are all that were ever left.
    const left = action.away ? agents[1]![1].left.length : 0;
    const repeated: Cost = { requests: left / 200, bytes: 36 * left, reads: 0 };
    for (const k of all) {
      const max = small.cost[k] * (action.mayGrow.includes(k) ? 12 : 1.1) + slack[k] + repeated[k];
      assert.ok(large.cost[k] <= max, `${k} grow from ${small.cost[k]} to ${large.cost[k]}`);
      for (const { send } of [small, large]) assert.ok(send[k] <= sendMax[k], `a send waits for ${send[k]} ${k}`);
    }
    assert.ok(large.cost.requests <= (action.requestsMax?.(agents[1]![1]) ?? Infinity), `${large.cost.requests} requests`);
  });
}
