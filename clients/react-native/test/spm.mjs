// Runs React Native's autolinking for Swift Package Manager on the package, and checks its manifest against the result.
// `node spm.mjs DIRECTORY` takes an unpacked React Native 0.89 or later.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const source = fileURLToPath(new URL("..", import.meta.url));
const reactNative = resolve(process.argv[2]);
const { name, files } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
const app = mkdtempSync(join(tmpdir(), "parley-spm-"));
const [root, ios] = [join(app, "node_modules", name), join(app, "ios")];
const output = join(ios, "build/generated/autolinking");

try {
  const generated = ["dist", "AGENTS.md"]; // by npm pack
  for (const file of ["package.json", ...files].filter((file) => !generated.includes(file))) {
    cpSync(join(source, file), join(root, file), { recursive: true });
  }
  mkdirSync(output, { recursive: true });
  writeFileSync(join(app, "package.json"), "{}");
  const dependency = { name, root, platforms: { ios: { podspecPath: join(root, "ParleyMls.podspec") } } };
  writeFileSync(join(output, "autolinking.json"), JSON.stringify({ dependencies: { [name]: dependency } }));
  const script = join(reactNative, "scripts/spm/generate-spm-autolinking.js");
  const env = { ...process.env, NODE_PATH: join(source, "node_modules") }; // for the script's own imports
  execFileSync(process.execPath, [script, "--app-root", ios, "--react-native-root", reactNative], { env, stdio: "inherit" });

  assert.match(readFileSync(join(output, "Package.swift"), "utf8"), /\.product\(name: "ParleyMls", package: "ParleyMls"\)/);
  const link = join(output, "libs/ParleyMls");
  const manifest = readFileSync(join(link, "Package.swift"), "utf8");
  assert.equal(resolve(link, /"ReactNative", path: "(.*?)"/.exec(manifest)[1]), join(ios, "build/xcframeworks"));
  const products = [...manifest.matchAll(/\.product\(name: "(\w+)"/g)].map(([, product]) => product);
  assert.deepEqual(products, [...createRequire(script)("./spm-utils.js").REACT_NATIVE_PRODUCTS]);
  assert.ok(existsSync(join(link, /publicHeadersPath: "(.*?)"/.exec(manifest)[1])));
  console.log("ok: Swift Package Manager");
} finally {
  rmSync(app, { recursive: true, force: true });
}
