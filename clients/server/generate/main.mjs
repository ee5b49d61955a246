// Generates the server SDKs. With --check, it only fails if a file is stale. Run: make server-sdks
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import go from "./go.mjs";
import node from "./node.mjs";
import python from "./python.mjs";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

function format(path, text) {
  const filter = (input, program, ...args) => execFileSync(program, args, { input, encoding: "utf8" });
  const ruff = (input, ...args) =>
    filter(input, "../../bin/python/bin/ruff", ...args, "--quiet", "--config=../../ruff.toml", "--stdin-filename", path);
  if (path.endsWith(".py")) return ruff(ruff(text, "check", "--select=I", "--fix"), "format");
  return path.endsWith(".go") ? filter(text, "gofmt") : text;
}

for (const [path, source] of Object.entries({ ...node, ...python, ...go })) {
  const text = format(path, source);
  if (existsSync(path) && readFileSync(path, "utf8") === text) continue;
  if (process.argv.includes("--check")) {
    console.error(`clients/server/${path} is stale; run: make server-sdks`);
    process.exitCode = 1;
  } else {
    writeFileSync(path, text);
  }
}
