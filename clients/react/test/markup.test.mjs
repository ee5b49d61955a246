// Formatting and links, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const { outputFiles } = await build({
  entryPoints: [fileURLToPath(new URL("../src/text/markup.ts", import.meta.url))],
  bundle: true,
  format: "esm",
  write: false,
});
const { parse, unformatted } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);

const people = [{ user: "bo_b_", name: "bo_b_" }];
const print = (spans) =>
  spans.map((s) => (typeof s === "string" ? s : `${s.type}[${s.children ? print(s.children) : (s.href ?? s.text)}]`)).join("");

test("markers format whole words, and domains are links", () => {
  for (const [text, want] of [
    ["*a* _b c_, ~d~.", "strong[a] em[b c], s[d]."],
    ["*_~a~_*", "strong[em[s[a]]]"],
    ["*a _b* c_", "strong[a _b] c_"],
    ["_a snake_case b_", "em[a snake_case b]"],
    ["*❤️* ❤️*a*", "strong[❤️] ❤️strong[a]"],
    ["`*a* example.com` *`b`*", "code[*a* example.com] strong[code[b]]"],
    ["```\n_a_\n  `b`\n```c", "block[_a_\n  `b`]c"],
    ["_hi @bo_b_ there_", "em[hi mention[@bo_b_] there]"],
    ["https://x.org/_a_/*b*_", "link[https://x.org/_a_/*b*_]"],
    ["*_example.com/a_*.", "strong[em[link[https://example.com/a]]]."],
    ["(Example.com/page?q=1), bbc.co.uk.", "(link[https://example.com/page?q=1]), link[https://bbc.co.uk/]."],
    ["docs.rs/qr a.io:8080", "link[https://docs.rs/qr] link[https://a.io:8080/]"],
  ])
    assert.equal(print(parse(text, people)), want);
});

test("other text stays as it is", () => {
  for (const text of [
    "snake_case_word",
    "__init__",
    "2*3*4",
    "2 * 3 * 4",
    "* a\n* b",
    "*a\nb*",
    "**",
    "``",
    "```a",
    "¯\\_(ツ)_/¯",
    "~/a ~/b",
    "<b>a</b>",
    "notes.txt",
    "README.md",
    "main.py",
    "a.zip",
    "node.js/express",
    "src/app.de",
    "example.com.txt",
    "v1.2.3",
    "e.g.",
    "done.It works",
    "console.info(x)",
    "ann@example.com",
    "ann.de@example.com",
    "ftp://example.com",
    "javascript:alert(1)",
    "münchen.de",
  ])
    assert.deepEqual(parse(text), [text]);
});

// With quadratic time, these would take minutes.
test("long hostile texts keep their letters", () => {
  const letters = (text) => text.replace(/[*_~`\n]/g, "");
  for (const unit of ["*a ", "*_~a", "a* ", "*a* ", "`\n", "``a", "a.", "a-", "_a.a ", "a.a/ ", "a.com/(", "_", "\u0301*"]) {
    const text = unit.repeat(50_000 / unit.length);
    assert.ok(letters(unformatted(`${text}*`)) === letters(text), unit);
  }
});
