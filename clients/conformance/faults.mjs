// Faults of the device and its token. Each must give a typed error, and lose or repeat no message.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { assertTyped, direct, eventually, group, holds, hour, knows, reaches, rejects } from "./lab.mjs";

/** Returns the paths of a database and its journals below a directory. */
function filesOf(directory, database) {
  const paths = readdirSync(directory, { recursive: true })
    .filter((path) => basename(path).includes(database))
    .sort();
  assert.ok(paths.length > 0, `${directory} has no ${database}`);
  return paths.map((path) => join(directory, path));
}

async function expiredToken(lab) {
  const stage = await lab.stage();
  await rejects(lab.open("ann", { token: () => "no token" }), "token");
  const [valid, expired, older] = await Promise.all([hour, -hour, -2 * hour].map((ms) => stage.token("ann", ms)));
  let tokens = [valid];
  const [ann, bob] = await Promise.all([
    lab.online("ann", { token: () => (tokens.length > 1 ? tokens.shift() : tokens[0]) }),
    lab.online("bob"),
  ]);
  const id = await direct(ann, bob);

  // The app keeps returning its cached token. The client waits for a new one.
  tokens = [expired];
  await stage.do({ stage: "cut", actor: "ann" });
  const refusal = () => ann.seen.find((event) => event.connection?.error?.code === "bad_token")?.connection.error;
  await eventually("the expired token is reported as bad_token", () => refusal() !== undefined);
  assertTyped(refusal(), "bad_token");
  await ann.send(id, "queued meanwhile");
  tokens = [valid];
  await ann.reconnect();
  await holds(bob, id, ["queued meanwhile"]);

  // A renewed token is refused too. The client stops, and keeps its outbox.
  await ann.pause();
  await ann.send(id, "kept");
  tokens = [expired, older];
  await ann.resume();
  await eventually("the client stops", () => ann.seen.some(({ type }) => type === "stopped"));
  assertTyped(ann.seen.find(({ type }) => type === "stopped").error, "bad_token");
  await ann.close();
  await lab.open("ann");
  await holds(bob, id, ["queued meanwhile", "kept"]);
}

async function damagedDatabase(lab) {
  const directory = join(lab.directory, "ann");
  for (const database of ["messages.db", "keys.db"]) {
    const encryption = database === "keys.db";
    await (await lab.online("ann", { encryption })).close();
    const files = filesOf(directory, database);
    files.forEach((path) => rmSync(path));
    writeFileSync(files[0], randomBytes(65_536));
    // The keys may be opened after the client.
    await rejects(
      lab.open("ann", { encryption }).then(async (client) => {
        try {
          await client.encryption.account();
        } finally {
          await client.close();
        }
      }),
      "store_broken",
    );
    const replaced = await lab.actor.call(undefined, "repairDirectory", [directory]);
    assert.ok(replaced.includes(files[0]), `the repair replaced ${JSON.stringify(replaced)}`);
  }
  const repaired = await lab.online("ann", { encryption: true });
  const { device } = await repaired.state();
  await repaired.close();
  await lab.actor.call(undefined, "eraseDirectory", [directory]);
  assert.notEqual((await (await lab.open("ann")).state()).device, device, "the erased store is still the old device");
}

/**
 * Starts an actor whose `directory` can be filled. That is a small tmpfs in a mount namespace of its own, which needs no privileges.
 * Where the system forbids namespaces, a file size limit stands in. SQLite reports that as an I/O error, not as a full disk.
 */
function onSmallDisk(lab, directory) {
  mkdirSync(directory);
  const namespace = [
    "unshare",
    process.getuid() === 0 ? "-m" : "-Urm",
    "sh",
    "-c",
    'mount -t tmpfs -o size=8m tmpfs "$0" && exec "$@"',
    directory,
  ];
  if (spawnSync(namespace[0], [...namespace.slice(1), "true"]).status === 0) {
    const actor = lab.startActor([...namespace, ...lab.command]);
    const ballast = `/proc/${actor.pid}/root${directory}/ballast`;
    const fill = () => {
      assert.equal(statfsSync(join(ballast, "..")).type, 0x01021994, "the actor's directory is not the tmpfs");
      assert.throws(() => writeFileSync(ballast, Buffer.alloc(9 << 20)), { code: "ENOSPC" });
    };
    return { actor, codes: ["store_full"], fill, free: () => rmSync(ballast) };
  }
  console.log("     this system allows no mount namespace: a file size limit stands in for the full disk");
  const actor = lab.startActor(["sh", "-c", 'trap "" XFSZ && exec "$@"', "sh", ...lab.command]);
  const limit = (size) => actor.processes().forEach((pid) => execFileSync("prlimit", ["--pid", pid, `--fsize=${size}:`]));
  return { actor, codes: ["store_full", "store_broken"], fill: () => limit(1 << 18), free: () => limit("unlimited") };
}

async function fullDisk(lab) {
  const { actor, codes, fill, free } = onSmallDisk(lab, join(lab.directory, "ann"));
  const [ann, bob] = await Promise.all([lab.online("ann", { actor }), lab.online("bob")]);
  const id = await direct(ann, bob);
  const accepted = [];
  const send = async (client, text) => {
    await client.send(id, text);
    accepted.push(text);
  };
  await send(ann, "before");
  fill();
  const { code } = await rejects(
    (async () => {
      for (let i = 0; i < 200; i++) await send(ann, `${i} ${randomBytes(25_000).toString("hex")}`);
    })(),
    ...codes,
  );
  free();
  // A client survives a full disk, and stops for a broken store.
  if (code === "store_full") {
    // A write that began on the full disk can still fail the first send.
    await send(ann, "there is space again").catch((e) => (e.code === code ? send(ann, "there is space again") : Promise.reject(e)));
  }
  await ann.close();
  await send(await lab.open("ann", { actor }), "after");
  await holds(bob, id, accepted);
}

/** Plays a device's life in which its stores go back to an earlier state, with a draft that has been sent since. */
async function restoredStore(lab, restore) {
  const [directory, backup] = [join(lab.directory, "ann"), join(lab.directory, "backup")];
  const open = () => lab.online("ann", { encryption: true });
  const bob = await lab.online("bob", { encryption: true });
  let ann = await open();
  const ids = [await direct(ann, bob), await group(ann, bob, true)];
  const say = (text) => Promise.all(ids.map((id) => ann.send(id, text)));
  const heard = (...texts) => Promise.all(ids.map((id) => holds(bob, id, texts)));
  const { device } = await ann.state();
  await say("one");
  await heard("one");
  await ann.pause();
  await say("in the backup's outbox");
  await ann.close();
  cpSync(directory, backup, { recursive: true });

  ann = await open();
  assert.equal((await ann.state()).device, device, "reopening made a new device");
  await say("two");
  await heard("one", "in the backup's outbox", "two");
  await ann.close();
  restore(backup, directory);

  ann = await open();
  assert.notEqual((await ann.state()).device, device, "the restored store is still the old device");
  await Promise.all(ids.map((id, i) => knows(ann, id, i === 1)));
  await say("three");
  await heard("one", "in the backup's outbox", "two", "three"); // with a reused key, "three" would be unreadable
  await reaches(ann, "online");
}

/** A new phone gets the backup, which leaves out the markers. */
function ontoNewPhone(backup, directory) {
  filesOf(backup, "marker.db").forEach((path) => rmSync(path));
  rmSync(directory, { recursive: true });
  cpSync(backup, directory, { recursive: true });
}

/** The same phone gets its old databases back, and keeps its markers. */
function ontoSamePhone(backup, directory) {
  filesOf(backup, "marker.db").forEach((path) => rmSync(path));
  ["messages.db", "keys.db"].flatMap((database) => filesOf(directory, database)).forEach((path) => rmSync(path));
  cpSync(backup, directory, { recursive: true });
}

export const tests = () => ({
  "restored-onto-a-new-phone": (lab) => restoredStore(lab, ontoNewPhone),
  "restored-onto-the-same-phone": (lab) => restoredStore(lab, ontoSamePhone),
  "full-disk": fullDisk,
  "damaged-database": damagedDatabase,
  "expired-token": expiredToken,
});
