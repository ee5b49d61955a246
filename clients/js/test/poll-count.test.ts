// The count of an encrypted poll whose author has a modified client.
import assert from "node:assert/strict";
import { test } from "node:test";
import { translateVotes } from "../src/encryption/poll-count.js";
import type { Room } from "../src/encryption/room.js";
import { fromHex } from "../src/wire/bytes.js";
import * as wire from "../src/wire/schema.js";

const room = { vault: { hash: (user: string) => user }, people: { members: ["ann", "bob"] } } as unknown as Room;
const content = { card: JSON.stringify({ type: "poll", question: "q", options: ["a", "b"] }) } as wire.Content;
const value = (user: string, digest: string) => ({ user, digest: fromHex(digest) });
const listed = [
  { type: wire.ANNOTATION_VOTE, encrypted: [value("bob", "01"), value("ann", "02")] },
  { type: wire.ANNOTATION_CLOSED, encrypted: [value("", "03")] },
] as wire.Annotation[];

/** Returns what Bob's device shows. It has Bob's vote for the first option and Ann's final counts, but cannot read Ann's vote. */
function shown(...final: number[]): string {
  const annotations = [
    { sender: "bob", digest: "01", at: 1, type: wire.CONTENT_VOTE, data: Uint8Array.of(1, 0) },
    { sender: "ann", digest: "03", at: 3, type: wire.CONTENT_POLL_CLOSE, data: Uint8Array.from(final.flatMap((n) => [n, 0, 0, 0])) },
  ];
  const sum = translateVotes(room, "bob", { sender: "ann", content, annotations }, listed).at(-1)!;
  return [sum, ...sum.tallies].map(({ count }) => count).join(" ") + (sum.incomplete ? " incomplete" : "");
}

test("final counts can add the votes that a device lacks, and overrule no other", () => {
  assert.deepEqual([shown(2, 1, 1), shown(1, 1, 0)], ["2 1 1", "1 1 0"]);
  for (const totals of [shown(2, 0, 1), shown(3, 1, 2), shown(2, 1, 2), shown(0, 1, 0)]) assert.equal(totals, "1 1 0 incomplete");
});
