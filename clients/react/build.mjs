// Builds dist/: the entry points with their shared and lazy chunks, the declarations, and styles.css.
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transform } from "esbuild";
import postcss from "postcss";
import { readableCss } from "./readable-css.mjs";
import { scopeCss } from "./scope-css.mjs";

process.chdir(fileURLToPath(new URL(".", import.meta.url)));
rmSync("dist", { recursive: true, force: true });

// The SDK's types come from its source, so that this build does not depend on the SDK's.
const emit = ["--noEmit", "false", "--declaration", "--emitDeclarationOnly", "--rootDir", "..", "--outDir", "dist/all"];
execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-p", ".", ...emit], { stdio: "inherit" });
cpSync("dist/all/react/src", "dist/types", { recursive: true });
rmSync("dist/all", { recursive: true });

// The package includes the few emoji files that it uses, because all of emojibase-data is 50 MB.
const emoji = {
  name: "emoji",
  setup: (b) => b.onResolve({ filter: /^emojibase-data\// }, ({ path }) => ({ path: resolve("node_modules", path) })),
};
writeFileSync("dist/THIRD_PARTY_NOTICES.txt", `emojibase-data (npm)\n\n${readFileSync("node_modules/emojibase-data/LICENSE", "utf8")}`);

const { metafile } = await build({
  entryPoints: ["src/index.ts", "src/hooks.ts", "src/calls.ts", "src/internal.ts"],
  absWorkingDir: process.cwd(),
  outdir: "dist",
  bundle: true,
  splitting: true,
  packages: "external",
  plugins: [emoji],
  tsconfigRaw: {}, // without its paths, which would bundle the SDK
  jsx: "automatic",
  format: "esm",
  target: "es2022",
  loader: { ".css": "empty" },
  banner: { js: '"use client";' },
  sourcemap: true,
  metafile: true,
});
cpSync("src/calls/call-worker.js", "dist/call-worker.js");

// One style sheet has everything, including what the messenger loads on demand.
const firstLoad = [...readFileSync("src/styles/index.css", "utf8").matchAll(/@import "\.\/(.*)";/g)].map(
  ([, name]) => `src/styles/${name}`,
);
const onDemand = Object.keys(metafile.inputs).filter((name) => name.endsWith(".css"));
// The other sheets that load on demand override dialogs.css.
const source = [...new Set(["src/styles/reset.css", ...firstLoad, "src/styles/dialogs.css", ...onDemand, "src/styles/embed.css"])]
  .map((name) => readFileSync(name, "utf8"))
  .join("\n");
const { css } = await postcss(readableCss, scopeCss({ embedded: true })).process(source, { from: undefined });
writeFileSync("dist/styles.css", (await transform(css, { loader: "css", minifyWhitespace: true })).code);
writeFileSync("dist/types/styles.d.ts", "export {};\n");
