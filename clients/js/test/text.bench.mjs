// Prints the milliseconds that hostile texts take to parse, at three sizes that are each four times the last.
// Run it after a build: node test/text.bench.mjs
import { readFileSync } from "node:fs";
import { parseMarkdown } from "../dist/markdown.js";
import { parseText } from "../dist/text.js";

const { hostile, people } = JSON.parse(readFileSync(new URL("../../../wire/testdata/text-vectors.json", import.meta.url), "utf8"));
const sizes = [3750, 15_000, 60_000];

function milliseconds(parse, text) {
  const runs = [0, 1].map(() => {
    const start = process.cpuUsage();
    parse(text, { people, streaming: true });
    const { user, system } = process.cpuUsage(start);
    return (user + system) / 1000;
  });
  return Math.min(...runs).toFixed(1);
}

console.log(["unit", ...["text", "md"].flatMap((kind) => sizes.map((size) => `${kind} ${size}`))].join("\t"));
for (const unit of hostile) {
  const texts = sizes.map((size) => unit.repeat(size / unit.length) + "a");
  const times = [parseText, parseMarkdown].flatMap((parse) => texts.map((text) => milliseconds(parse, text)));
  console.log([JSON.stringify(unit), ...times].join("\t"));
}
