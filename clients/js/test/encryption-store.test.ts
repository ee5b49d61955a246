// The durable store of the encryption layer in Node.
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { FileEncryptionStore } from "../src/encryption-node.js";

const root = mkdtempSync(tmpdir() + "/parley-js-");
after(() => rmSync(root, { recursive: true }));

async function opened(name: string): Promise<FileEncryptionStore> {
  const store = new FileEncryptionStore(`${root}/${name}`);
  await store.open();
  return store;
}

const write = (store: FileEncryptionStore, changes: Record<string, string | undefined>) =>
  store.write(new Map(Object.entries(changes).map(([key, value]) => [key, value === undefined ? value : Buffer.from(value)])));
const all = async (store: FileEncryptionStore) => (await store.read("", "~", 100)).map(([key, value]) => `${key}=${Buffer.from(value)}`);

test("replaced values leave the file, and the file stays small", async () => {
  const store = await opened("small");
  await write(store, { b: "secret", a: "kept" });
  await write(store, { b: undefined });
  assert.ok(!readFileSync(root + "/small/keys.log").includes("secret"));
  for (let i = 0; i < 12; i++) await write(store, { big: "x".repeat(1 << 20) });
  await write(store, { big: "y" });
  const { size, mode } = statSync(root + "/small/keys.log");
  assert.ok(size < 7 << 20 && (mode & 0o777) === 0o600);
  assert.deepEqual(await all(await opened("small")), ["a=kept", "big=y"]);
  await assert.rejects(write(store, { a: "late" }), { code: "replaced" });
  assert.deepEqual(await all(await opened("small")), ["a=kept", "big=y"]);
});

test("an incomplete last transaction is dropped, and other damage is reported", async () => {
  const [store, path] = [await opened("torn"), root + "/torn/keys.log"];
  await write(store, { a: "first" });
  const { size } = statSync(path);
  await write(store, { b: "second", c: "third" });
  const whole = readFileSync(path);
  for (const end of [size + 3, size + 20, whole.length - 1]) {
    for (const rest of [0, whole.length - end]) {
      writeFileSync(path, Buffer.concat([whole.subarray(0, end < size + 16 && rest ? size : end), Buffer.alloc(rest)]));
      assert.deepEqual(await all(await opened("torn")), ["a=first"]);
    }
  }
  writeFileSync(path, Buffer.from(whole).fill(1, size - 2, size));
  await assert.rejects(opened("torn"), { code: "store_broken" });
});
