// What a text means: the vectors that Go shares, unfinished Markdown, and hostile input.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parseMarkdown, plainMarkdown } from "../src/markdown.js";
import { isBlank, mentionedUsers, parseText, plainText, taskOf, type Block, type Inline, type Mentionable } from "../src/text.js";
import { Parley } from "./parley.js";
import { eventually } from "./wait.js";

const vectors = JSON.parse(readFileSync(process.env.PARLEY_JS + "../../wire/testdata/text-vectors.json", "utf8")) as {
  people: Mentionable[];
  texts: { text: string; markdown?: boolean; tree: string; plain: string }[];
  searches: { query: string; text: string; markdown: boolean; found: string }[];
  names: { name: string; blank: boolean }[];
  hostile: string[];
};
const { people } = vectors;

const line = (inlines: readonly Inline[]): string => inlines.map(printNode).join("");
const print = (blocks: readonly Block[]): string => blocks.map(printNode).join("¶");

function printNode(node: Block | Inline): string {
  if (typeof node === "string") return node;
  const as = (content: string, details?: string | number) => `${node.type}${details ? `(${details})` : ""}[${content}]`;
  switch (node.type) {
    case "paragraph":
      return line(node.children);
    case "heading":
      return as(line(node.children), node.level);
    case "link":
      return as(line(node.children), node.host ? `${node.href} ${node.host}` : node.href);
    case "mention":
      return as(node.text, node.user);
    case "code":
      return as(node.text);
    case "pre":
      return as(node.text, node.language);
    case "quote":
      return as(print(node.blocks));
    case "list":
      return as(node.items.map(print).join("|"), node.start);
    case "table":
      return as(node.rows.map((row) => row.map(line).join("|")).join("¶"));
    case "rule":
      return as("");
    default:
      return as(line(node.children));
  }
}

test("texts have the trees and the plain forms of the vectors", () => {
  const got = vectors.texts.map((v) => ({
    ...v,
    tree: print((v.markdown ? parseMarkdown : parseText)(v.text, { people })),
    plain: (v.markdown ? plainMarkdown : plainText)(v.text),
  }));
  assert.deepEqual(got, vectors.texts);
});

test("the users who are mentioned are those whose mentions are shown", () => {
  for (const { text, tree } of vectors.texts.filter((v) => !v.markdown)) {
    const shown = [...tree.matchAll(/mention\((\w+)\)/g)].map(([, user]) => user);
    assert.deepEqual(mentionedUsers(text, people), shown, text);
  }
});

test("a marker in a mentioned name closes no style", () => {
  assert.equal(print(parseText("_hi @bo_b_ there_", { people: [{ user: "u", name: "bo_b_" }] })), "em[hi mention(u)[@bo_b_] there]");
});

test("an item that starts with a box is a task", () => {
  const [list] = parseMarkdown("- [x] a\n- [ ] **b**\n  - c\n- [X] d\n- [y] e\n- [x]f\n- `[x] g`");
  assert.ok(list?.type === "list");
  const tasks = list.items.map(taskOf).map((task) => task && [task.done, print(task.blocks)]);
  assert.deepEqual(tasks, [[true, "a"], [false, "strong[b]¶list[c]"], [true, "d"], undefined, undefined, undefined]);
});

test("a name without a visible character is blank", () => {
  for (const { name, blank } of vectors.names) assert.equal(isBlank(name), blank, JSON.stringify(name));
});

test("while Markdown streams, no marker shows and no block changes its type", () => {
  const answer = [
    "## Plan\n\nUse **bold, *nested* words**, `code`, ~~this~~ and [a guide](https://example.com/a):\n- one\n- **two**\n",
    "1. first\n2. second\n\n| a | b |\n|---|--:|\n| **1** | `2` |\n\n```python\nprint(1)\n```\n\n---\n\n> Done",
  ].join("\n");
  let types: string[] = [];
  for (let length = 0; length <= answer.length; length++) {
    const blocks = parseMarkdown(answer.slice(0, length), { streaming: true }).filter((block) => printNode(block) !== "");
    const strings = JSON.stringify(blocks).match(/"[^"]*"/g) ?? [];
    assert.doesNotMatch(strings.join(""), /[-*`~|#[\]>]/, answer.slice(0, length));
    const now = blocks.map((block) => block.type);
    assert.deepEqual(now.slice(0, types.length), types, answer.slice(0, length));
    types = now;
  }
  assert.deepEqual(parseMarkdown(answer, { streaming: true }), parseMarkdown(answer));
});

test("while Markdown streams, addresses and formulas stay as typed, and reference links stay links", () => {
  for (const text of ["https://example.com/_a b", "\\(a^*b\\) c", "\\[a=b\\]", "COUNT(*) is"]) {
    assert.deepEqual(parseMarkdown(text, { streaming: true }), parseMarkdown(text));
  }
  assert.match(print(parseMarkdown("[a] [b].\n\n[a]: https://example.com\n[b]: htt", { streaming: true })), /^link/);
});

test("60 KB of brackets and a host of 20,000 characters stay text", () => {
  for (const text of ["[".repeat(30_000) + "]".repeat(30_000), `https://${"中".repeat(20_000)}.com`]) {
    for (const parse of [parseText, parseMarkdown]) assert.ok(print(parse(text)) === text);
  }
});

test("hostile texts give trees in proportion to their length, and keep their end", () => {
  const texts = vectors.hostile.map((unit) => unit.repeat(1500 / unit.length));
  for (const text of [
    ...texts,
    `${"*".repeat(1999)}a${"*".repeat(1999)}`,
    "|a".repeat(500) + "\n" + "|-".repeat(500) + "\na".repeat(500),
  ]) {
    for (const parse of [parseText, parseMarkdown]) {
      const tree = print(parse(`${text}\n\nend`, { people }));
      assert.ok(tree.length < 10 * text.length && tree.includes("end"), text.slice(0, 20));
    }
  }
});

test("the server and the device find what is shown", async (t) => {
  const parley = await Parley.start();
  t.after(() => parley.stop());
  const ann = await parley.online("ann");
  const { id } = await ann.createGroup("notes", []);
  for (const { text, markdown } of vectors.searches) await ann.send(id, text, { markdown });
  await eventually(() => ann.drafts(id), []);
  for (const { query, found } of vectors.searches) {
    for (const deviceOnly of [true, false]) {
      await eventually(async () => (await ann.search(query, { deviceOnly })).hits.map((hit) => hit.text).join(), found);
    }
  }
});

test("the phones' core has no lookbehind, which iOS cannot compile before 16.4", () => {
  assert.ok(!/\(\?<[=!]/.test(readFileSync(process.env.PARLEY_JS + "dist/parley-core.js", "utf8")));
});
