// The programs of docs/start/live-stream.md.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { bubble, write } from "../../../web/test/browser.mjs";
import { at } from "./site.mjs";

const guide = readFileSync(at("../../../docs/start/live-stream.md"), "utf8");

/** The guide's blocks of code, in their order. */
export const [backend, page, moderators, cleanUp] = [...guide.matchAll(/```jsx?\n(.*?)```/gs)].map(([, code]) => code);

const lines = (code) => code.trimEnd().split("\n").length;
assert.ok(lines(backend) <= 10 && lines(page) <= 15, `the backend has ${lines(backend)} lines, and the page ${lines(page)}`);

/** Has one viewer write to another. */
export async function cheer(ann, bob) {
  await write(ann, "What a goal");
  await bubble(bob, "What a goal").waitFor();
}
