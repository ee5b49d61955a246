// The shims of the embedded script, compared with Node's own implementations.
import assert from "node:assert/strict";
import { test } from "node:test";
import { createContext, runInContext } from "node:vm";
import { buildSync } from "esbuild";
import * as base64 from "../src/embedded/shims/base64.js";
import * as clone from "../src/embedded/shims/clone.js";
import * as text from "../src/embedded/shims/text.js";

/** Yields all sequences of up to `length` items. */
function* sequences(items: readonly number[], length: number): Generator<number[]> {
  yield [];
  if (length > 0) for (const rest of sequences(items, length - 1)) for (const item of items) yield [item, ...rest];
}

test("TextDecoder replaces invalid UTF-8 as the standard says", () => {
  const edges = [0x00, 0x25, 0x80, 0x8f, 0x90, 0xa0, 0xbb, 0xbf, 0xc1, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5];
  const [ours, theirs] = [new text.TextDecoder(), new TextDecoder()];
  for (const s of sequences(edges, 4)) assert.equal(ours.decode(Uint8Array.from(s)), theirs.decode(Uint8Array.from(s)), String(s));
  assert.equal(new text.TextDecoder("utf-8", { ignoreBOM: true }).decode(Uint8Array.of(0xef, 0xbb, 0xbf)), "\ufeff");
  assert.throws(() => new text.TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.of(0xff)), TypeError);
  assert.equal(ours.decode(new DataView(Uint8Array.of(97, 98, 99).buffer, 1, 1)), "b");
  const long = "aé€😀".repeat(30_000);
  assert.equal(ours.decode(new TextEncoder().encode(long).buffer), long);
});

test("TextEncoder replaces unpaired surrogates", () => {
  for (const s of sequences([0, 0x25, 0x7f, 0x80, 0x7ff, 0x800, 0xd800, 0xdbff, 0xdc00, 0xdfff, 0xffff], 3)) {
    assert.deepEqual(new text.TextEncoder().encode(String.fromCharCode(...s)), new TextEncoder().encode(String.fromCharCode(...s)));
  }
});

test("base64 round-trips, and refuses what Node refuses", () => {
  for (const s of sequences([0, 0x3f, 0xfb, 0xff], 5)) {
    const binary = String.fromCharCode(...s);
    assert.equal(base64.btoa(binary), btoa(binary));
    assert.equal(base64.atob(btoa(binary)), binary);
    assert.equal(base64.atob(btoa(binary).replaceAll("=", "")), binary);
  }
  for (const bad of ["a", "aa=", "a===", "a-b_", "é"]) assert.throws(() => base64.atob(bad), bad);
  assert.throws(() => base64.btoa("€"));
});

test("structuredClone copies what a search cursor holds", () => {
  const value = {
    seen: new Set(["a"]),
    map: new Map([[1, [2n]]]),
    at: new Date(5),
    data: Uint8Array.of(1),
    metadata: JSON.parse('{"__proto__":{"a":1}}') as object,
    self: {},
  };
  value.self = value;
  const copy = clone.structuredClone(value);
  assert.deepEqual(copy, value);
  assert.equal(copy.self, copy);
  for (const key of ["seen", "map", "at", "data", "metadata"] as const) assert.notEqual(copy[key], value[key]);
});

const stdin = { contents: 'import { installShims } from "./src/embedded/shims.js"; installShims()', resolveDir: process.env.PARLEY_JS! };
const install = buildSync({ stdin, bundle: true, write: false }).outputFiles[0]!.text;

/** An AbortController without reasons, as React Native has it. */
const early = `
  globalThis.AbortSignal = class extends EventTarget { aborted = false };
  globalThis.AbortController = class {
    signal = new AbortSignal();
    abort() { this.signal.aborted = true; this.signal.dispatchEvent(new Event("abort")) }
  };
`;

for (const [name, before] of [
  ["is missing", ""],
  ["has no reasons", early],
] as const) {
  test(`AbortController works where it ${name}`, async () => {
    const context = createContext({ setTimeout, EventTarget, Event });
    runInContext(before, context);
    const existing = runInContext("globalThis.AbortController", context) as unknown;
    runInContext(install, context);
    const shimmed = runInContext("({ AbortController, AbortSignal })", context) as Pick<
      typeof globalThis,
      "AbortController" | "AbortSignal"
    >;
    if (existing) assert.equal(shimmed.AbortController, existing);

    const [a, b] = [new shimmed.AbortController(), new shimmed.AbortController()];
    const either = shimmed.AbortSignal.any([a.signal, b.signal]);
    either.throwIfAborted();
    b.abort("first");
    b.abort("second");
    a.abort();
    assert.deepEqual([either.reason, b.signal.reason], ["first", "first"]);
    assert.throws(() => a.signal.throwIfAborted(), { name: "AbortError" });
    assert.equal(shimmed.AbortSignal.any([b.signal]).reason, "first");
    const timed = shimmed.AbortSignal.timeout(1);
    await new Promise((resolve) => timed.addEventListener("abort", resolve));
    assert.throws(() => timed.throwIfAborted(), { name: "TimeoutError" });
  });
}
