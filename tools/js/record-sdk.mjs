// Writes the baseline for sdk-compat.mjs: the entry points of a built SDK, and the declarations that they need, without comments.
//
//   node tools/js/record-sdk.mjs SDK_DIR BASELINE_DIR
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import ts from "typescript";

const [sdk, baseline] = process.argv.slice(2).map((path) => resolve(path));
const { exports } = JSON.parse(readFileSync(join(sdk, "package.json"), "utf8"));
const entries = Object.values(exports)
  .filter((entry) => entry.types)
  .map((entry) => join(sdk, entry.types));
const program = ts.createProgram(entries, { module: ts.ModuleKind.ESNext, moduleResolution: ts.ModuleResolutionKind.Bundler, types: [] });

function write(name, text) {
  mkdirSync(dirname(join(baseline, name)), { recursive: true });
  writeFileSync(join(baseline, name), text, { flag: "wx" });
}

write("package.json", `${JSON.stringify({ exports }, null, 2)}\n`);
for (const source of program.getSourceFiles()) {
  const name = relative(join(sdk, "dist"), source.fileName);
  if (!name.startsWith("..")) write(name, ts.createPrinter({ removeComments: true }).printFile(source));
}
