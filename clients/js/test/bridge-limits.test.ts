// The limits of the bridge on calls, reply writers and search cursors.
import assert from "node:assert/strict";
import { test } from "node:test";
import { callInputs } from "../src/embedded/calls.js";
import { methodsOf } from "../src/embedded/methods.js";
import type { CallError, SearchResult } from "../src/embedded/native-types.js";
import { ParleyError } from "../src/errors.js";
import type { HostClient } from "../src/host/host.js";
import { room } from "./fake.js";
import { openOffline } from "./sqlite.js";
import { until } from "./wait.js";

/** Returns the bridge's methods on a client that has some of its own replaced. */
async function bridged(replaced: object): Promise<(method: string, ...args: unknown[]) => Promise<unknown>> {
  const client = await openOffline({});
  await client.close();
  const methods = methodsOf(Object.assign(client, { pause() {}, resume() {}, drainOutbox() {} }, replaced) as unknown as HostClient);
  return async (method, ...args) => methods.get(method)!.apply({ signal: new AbortController().signal, progress() {} }, args);
}

test("calls beyond the limit are refused, and a cancelled call frees its place", async () => {
  const outputs: { op: string; id: number; error?: CallError }[] = [];
  Object.assign(globalThis, { __host: (json: string) => (outputs.push(JSON.parse(json) as never), "{}") });
  const never = new Promise(() => {});
  const inputs = callInputs(
    (method) => () => (method === "wait" ? never : "done"),
    () => {},
  );
  for (let id = 1; id <= 20_000; id++) inputs.call({ id, method: "wait" });
  inputs.call({ id: 20_001, method: "quick" });
  inputs.cancel({ id: 1 });
  inputs.call({ id: 20_002, method: "quick" });
  await until("two answers", () => outputs.length >= 2);
  assert.deepEqual(
    outputs.map(({ op, id, error }) => [op, id, error?.code]),
    [
      ["error", 20_001, "overloaded"],
      ["result", 20_002, undefined],
    ],
  );
});

test("unfinished replies are limited, and only finished or refused ones make room", async () => {
  const writers: AbortController[] = [];
  const call = await bridged({
    streamReply() {
      writers.push(new AbortController());
      return { signal: writers.at(-1)!.signal, append() {}, finish: async () => {} };
    },
  });
  const start = () => call("streamReply", room());
  const replies = await Promise.all(Array.from({ length: 256 }, start));
  writers[0]!.abort(); // a reader stopped it, and the app must still finish it
  await assert.rejects(start(), { code: "overloaded" });
  await call("replyFinish", replies[1]);
  writers[2]!.abort(new ParleyError("blocked", "refused"));
  await Promise.all([start(), start()]);
  await assert.rejects(start(), { code: "overloaded" });
  await assert.rejects(call("replyAppend", replies[1], "late"), { code: "too_late" });
  await call("replyFinish", replies[0]);
});

test("the search cursor that was used least recently expires", async () => {
  const call = await bridged({ search: async () => ({ hits: [], skipped: [], cursor: {} }) });
  const search = async (cursor?: unknown) => ((await call("search", "word", { cursor })) as SearchResult).cursor;
  const cursors = await Promise.all(Array.from({ length: 64 }, () => search()));
  await search(cursors[0]);
  await assert.rejects(search(cursors[1]), { code: "bad_request", message: /expired/ });
  await search(cursors[0]);
});
