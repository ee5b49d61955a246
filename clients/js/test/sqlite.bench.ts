// Measures opening a SQLite store of 1,000 conversations and reading the list, without a network: npm run bench:sqlite
// With encryption, the time includes loading the layer. Each result is the median of nine interleaved runs.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { encryption } from "../src/encryption.js";
import { nodeStore } from "../src/sqlite-node.js";
import { wasm } from "./encrypted.js";
import { room } from "./fake.js";
import { database, fill, openOffline } from "./sqlite.js";

const conversations = 1_000;
const root = mkdtempSync(tmpdir() + "/parley-js-");

for (const encrypted of [false, true]) {
  const sizes = [10, 100].map((each) => ({ each, directory: `${root}/${encrypted}-${each}`, times: [] as number[] }));
  for (const { each, directory } of sizes) await fill(nodeStore(directory, { database }), conversations, each, encrypted);
  for (let run = 0; run < 9; run++) {
    for (const { directory, times } of sizes) {
      const start = performance.now();
      const client = await openOffline({
        store: nodeStore(directory, { database }),
        ...(encrypted && { encryption: encryption({ wasm }) }),
      });
      if (client.conversations().length !== conversations) throw new Error("the list is incomplete");
      if (encrypted) await client.encryption.status(room());
      times.push(performance.now() - start);
      await client.close();
    }
  }
  for (const { each, times } of sizes) {
    console.log(`${encrypted ? "encrypted" : "plain"}, ${each * conversations} messages: ${times.sort((a, b) => a - b)[4]!.toFixed(1)} ms`);
  }
}
rmSync(root, { recursive: true });
