// Makes dist/: an ES module for each entry point, their source maps, the declarations, and the MLS module with its license notices.
import { execFileSync } from "node:child_process";
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { buildEmbedded } from "./embedded.mjs";
import { notices } from "./notices.mjs";
import { portableAge } from "./portable.mjs";

// An app that bundles the sources loads search, forwarding, uploads, photo cleaning, path prefixes and the network probe on demand.
// Within one file, esbuild would wrap those modules and all that they import in initializers, which no later bundler can drop.
// So the package imports them statically.
const inline = {
  name: "inline",
  setup: (b) => b.onLoad({ filter: /src[\\/](address|client|core[\\/](history-calls|file-copies|uploads|connect))\.ts$/ }, ({ path }) => {
    let imports = "";
    const code = readFileSync(path, "utf8").replace(/await import\("(\.+\/(search|find|forward|photo|prefix|upload|probe)[\w-]*\.js)"\)/g, (_, file, name) => {
      imports += `import * as ${name}Module from "${file}";\n`;
      return name + "Module";
    });
    return { contents: code + imports, loader: "ts" };
  }),
};

// Entry points share these, so that they have the same classes.
const shared = {
  name: "shared",
  setup: (b) => b.onResolve({ filter: /^\.\.?\/(index|markdown|sqlite|sqlite-node)\.js$/ }, ({ path }) => ({ path: path.replace("..", "."), external: true })),
};

const here = fileURLToPath(new URL(".", import.meta.url));
rmSync(here + "dist", { recursive: true, force: true });
execFileSync(process.execPath, [here + "node_modules/typescript/bin/tsc", "-p", here + "tsconfig.json"], { stdio: "inherit" });
await build({
  absWorkingDir: here,
  entryPoints: ["src/index.ts", "src/text.ts", "src/markdown.ts", "src/web-push.ts", "src/calls.ts", "src/ai.ts", "src/encryption.ts", "src/encryption-node.ts", "src/age.ts", "src/sqlite.ts", "src/sqlite-node.ts"],
  outdir: "dist",
  external: ["./index.js", "node:*"], // so that entry points have the same error classes
  plugins: [inline, shared, { name: "age", setup: (b) => b.onResolve({ filter: /^\.\.\/age\.js$/ }, () => ({ path: "./age.js", external: true })) }], // loaded on demand
  bundle: true,
  format: "esm",
  platform: "neutral",
  target: ["es2022"],
  sourcemap: true,
  sourcesContent: true,
  legalComments: "none",
  minifySyntax: true,
});
// The host's bundle has its own copies of the encryption layer and of age, which need no web APIs.
await build({
  absWorkingDir: here,
  entryPoints: { "host": "src/host/index.ts", "host-node": "src/host/node.ts" },
  outdir: "dist",
  external: ["node:*"],
  plugins: [inline, shared, portableAge],
  bundle: true,
  format: "esm",
  platform: "neutral",
  target: ["es2022"],
  sourcemap: true,
  legalComments: "none",
  minifySyntax: true,
});
await buildEmbedded(here, [inline]);
copyFileSync(here + "../../internal/mls/mls.wasm", here + "dist/mls.wasm");
writeFileSync(here + "dist/THIRD_PARTY_NOTICES", notices());
