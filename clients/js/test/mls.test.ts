import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import type { MlsRecord } from "../src/encryption/mls-types.js";
import { DEVICE_SCOPE, Mls } from "../src/encryption/mls.js";
import { textOf, utf8 } from "../src/wire/bytes.js";

const wasm = await WebAssembly.compile(readFileSync(`${process.env.PARLEY_JS}../../internal/mls/mls.wasm`));
const ROOM = "01".repeat(16);
const DEVICE = "02".repeat(16);
const NOW = 1_800_000_000_000;

async function load(records: MlsRecord[] = []): Promise<Mls> {
  const mls = await Mls.create(wasm);
  for (const scope of [DEVICE_SCOPE, ROOM])
    mls.load(
      scope,
      records.filter((r) => r.scope === scope && r.value),
    );
  return mls;
}

test("the MLS binding runs a group from creation to removal", async () => {
  const [alice, before, carol] = [await load(), await load(), await load()];
  assert.equal(alice.device(), undefined);
  alice.createDevice("alice", DEVICE);
  carol.createDevice("carol", DEVICE);
  const key = before.createDevice("bob", DEVICE);
  const add = [{ user: "bob", device: DEVICE, key, keyPackage: before.keyPackages(1, false, NOW)[0]! }];
  const created = alice.commit(ROOM, { type: "create", add }, NOW);
  assert.deepEqual([created.added, alice.info(ROOM).pending, alice.info(ROOM).group], [[key], true, undefined]);
  alice.confirm(ROOM, NOW);
  assert.deepEqual(before.welcome(ROOM, created.welcome, created.tree, created.roster, NOW), []);

  const bob = await load(before.flush());
  assert.deepEqual(bob.info(ROOM), alice.info(ROOM));
  assert.equal(bob.info(ROOM).since, NOW);
  const ciphertext = alice.encrypt(ROOM, utf8("héllo"));
  assert.deepEqual(bob.header(ciphertext), { group: created.group, epoch: 1 });
  assert.equal(bob.digest(ciphertext), createHash("sha256").update(ciphertext).digest("hex").slice(0, 32));
  const { userHash, device, plaintext } = bob.decrypt(ROOM, ciphertext);
  assert.deepEqual([userHash, device, textOf(plaintext)], [bob.userHash("alice"), DEVICE, "héllo"]);
  assert.throws(() => bob.decrypt(ROOM, ciphertext), { name: "MlsError", code: "invalid" });
  bob.verify(ROOM, "alice");
  assert.deepEqual(bob.safetyNumber(ROOM, "alice"), { number: alice.safetyNumber(ROOM, "bob").number, trust: "verified" });

  const joined = carol.commit(ROOM, { type: "join", ...created }, NOW);
  carol.confirm(ROOM, NOW);
  assert.equal(alice.process(ROOM, ciphertext, joined.roster, NOW).outcome, "invalid");
  for (const mls of [alice, bob]) assert.equal(mls.process(ROOM, joined.commit, joined.roster, NOW).outcome, "applied");
  assert.deepEqual(alice.leaves(ROOM), carol.leaves(ROOM));

  const removal = carol.commit(ROOM, { type: "commit", remove: [key] }, NOW);
  assert.equal(bob.process(ROOM, removal.commit, removal.roster, NOW).outcome, "removed");
  assert.ok(bob.flush().some((r) => r.value === undefined));
  assert.throws(() => bob.encrypt(ROOM, plaintext), { code: "no_group" });
});
