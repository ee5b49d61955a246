// Measures opening a large store, a first sync and memory on each host, beside Node.
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { inMemory, onHost } from "../js/scenario/sdks.mjs";
import { eventually, hour, nodeActor, reaches, written } from "./lab.mjs";

const conversations = Number(process.env.CONVERSATIONS ?? 1000);
const rounds = Number(process.env.ROUNDS ?? 5);
/** Messages in each conversation of the two stores. */
const depths = [10, 100];
const messagesMax = 2 * conversations * depths[1];

const count = (n) => n.toLocaleString("en-US");
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/** Fills bob's store through the server, and keeps a copy at each depth. Every host reads the same format. */
async function buildStores(lab) {
  const stage = await lab.stage();
  const options = async (user) => ({
    url: (await stage.actor(`${user}-builder`)).url,
    token: () => stage.token(user, 24 * hour),
    encryption: false,
  });
  const directory = join(lab.directory, "builder");
  const openBob = async () => onHost.open(directory, { ...(await options("bob")), messagesMax });
  const ann = await inMemory.open(inMemory.newStore(), await options("ann"));
  lab.after(() => ann.close());
  let bob = await openBob();
  lab.after(() => bob.close());
  await Promise.all([reaches(ann, "online"), reaches(bob, "online")]);
  const ids = [];
  while (ids.length < conversations) {
    const batch = Array.from({ length: Math.min(50, conversations - ids.length) }, (_, i) =>
      ann.createGroup(`Group ${ids.length + i}`, ["bob"]),
    );
    ids.push(...(await Promise.all(batch)).map(({ id }) => id));
  }
  let sent = 0;
  for (const depth of depths) {
    for (; sent < depth; sent += 5) {
      const text = (i) => `Message ${sent + i} of this conversation, about as long as what people write.`;
      await Promise.all(ids.flatMap((id) => [0, 1, 2, 3, 4].map((i) => ann.send(id, text(i)))));
      await eventually("bob has every message", () => ids.every((id) => bob.conversation(id)?.preview?.text === text(4)));
    }
    for (const id of ids) assert.equal(written((await bob.history(id, { limit: 500 })).items).length, depth);
    await bob.close();
    cpSync(directory, join(lab.directory, `depth-${depth}`), { recursive: true });
    bob = await openBob();
  }
  await Promise.all([ann.close(), bob.close()]);
  await stage.actor("offline");
  await stage.do({ stage: "refuse", actor: "offline", ms: 24 * hour });
}

/** Runs `measure` with a new process that has started but opened nothing. */
async function inNewProcess(lab, command, measure) {
  const actor = lab.startActor(command);
  const memory = async () => ({ ...(await actor.call(undefined, "memory")), resident: actor.residentBytes() });
  const result = await measure(actor, memory, await memory());
  await actor.kill();
  return result;
}

/** Opens a store without a network, and reads the list with its previews. It does so twice: the second time, the code is warm. */
function measureOpen(lab, command, directory, depth, { url, token }) {
  return inNewProcess(lab, command, async (actor, memory, idle) => {
    const once = async () => {
      const begun = performance.now();
      const client = await lab.openClient(actor, {
        url,
        token: () => token,
        directory,
        messagesMax,
        device: { name: "bench", platform: "bench" },
      });
      const list = await client.conversations();
      const ms = performance.now() - begun;
      const used = await memory();
      assert.equal(list.filter(({ preview }) => preview?.text !== undefined).length, conversations, "rows with a preview");
      assert.equal(written((await client.messages(list.at(-1).id)).items).length, depth, "messages of a conversation");
      await client.close();
      return { ms, ...used };
    };
    return { idle, cold: await once(), warm: await once() };
  });
}

/** Opens an empty store, and waits for the synced list. */
function measureSync(lab, command) {
  return inNewProcess(lab, command, async (actor) => {
    const begun = performance.now();
    const client = await lab.open("bob", { name: "synced", actor });
    const online = new Promise((resolve) => client.on("connection", ({ connection }) => connection.status === "online" && resolve()));
    const polled = reaches(client, "online");
    await Promise.race([online, polled]);
    const list = await client.conversations();
    const ms = performance.now() - begun;
    await polled;
    assert.equal(list.length, conversations);
    await client.close();
    rmSync(join(lab.directory, "synced"), { recursive: true });
    return ms;
  });
}

function printTable(results) {
  const [small, large] = depths.map((depth) => `${count(conversations * depth)} messages`);
  const of = (pick) => (samples) => median(samples.map(pick));
  const ms = (pick) => (samples) => `${count(Math.round(of(pick)(samples)))} ms`;
  const mib = (pick) => (samples) => (Number.isFinite(of(pick)(samples)) ? `${(of(pick)(samples) / 2 ** 20).toFixed(1)} MiB` : "–");
  const opening = (title, run) => [
    [`${title}, ${small}`, ms((s) => s.small[run].ms)],
    [`${title}, ${large}`, ms((s) => s.large[run].ms)],
    ["Ratio", (samples) => (of((s) => s.large[run].ms)(samples) / of((s) => s.small[run].ms)(samples)).toFixed(2)],
  ];
  const rows = [
    ...opening("Open and list in a new process", "cold"),
    ...opening("Open and list again", "warm"),
    ["First sync in a new process", ms((s) => s.sync)],
    ["Resident memory without a client", mib((s) => s.large.idle.resident)],
    [`Added by the open store, ${large}`, mib((s) => s.large.cold.resident - s.large.idle.resident)],
    [`Script heap, ${large}`, mib((s) => s.large.cold.scriptHeap)],
  ];
  const line = (cells) => console.log(`| ${cells.join(" | ")} |`);
  line([`${count(conversations)} conversations, median of ${rounds}`, ...results.keys()]);
  line(["---", ...[...results].map(() => "---:")]);
  for (const [title, cell] of rows) line([title, ...[...results.values()].map(cell)]);
}

async function bench(lab, hosts) {
  const stage = await lab.stage(["--head-size", "32MiB"]);
  await buildStores(lab);
  const offline = { url: (await stage.actor("offline")).url, token: await stage.token("bob", 24 * hour) };
  const results = new Map([...hosts.keys()].map((name) => [name, []]));
  // Round 0 is not counted: it fills the page cache, and each host adopts its copy of the stores.
  for (let round = 0; round <= rounds; round++) {
    for (const [name, command] of hosts) {
      const opens = [];
      for (const depth of depths) {
        const directory = join(lab.directory, `${name}-${depth}`);
        if (round === 0) cpSync(join(lab.directory, `depth-${depth}`), directory, { recursive: true });
        opens.push(await measureOpen(lab, command, directory, depth, offline));
      }
      if (round > 0) results.get(name).push({ small: opens[0], large: opens[1], sync: await measureSync(lab, command) });
    }
  }
  printTable(results);
}

export const tests = ({ hosts }) => ({ table: (lab) => bench(lab, new Map([["Node", nodeActor], ...hosts])) });
