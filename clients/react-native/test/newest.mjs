// Type-checks the package, the example and the manual's app against the latest release of each package that they import.
// Only the declarations matter, so it unpacks those packages without their dependencies.
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { firstApp } from "./first-app.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const json = (path) => JSON.parse(readFileSync(join(root, path), "utf8"));
const app = mkdtempSync(join(tmpdir(), "parley-newest-"));
const run = (command, ...args) => execFileSync(command, args, { cwd: app, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });

/** Unpacks a version of a package, and returns its manifest. */
function unpack(name, version = "latest") {
  const directory = join(app, "node_modules", name);
  mkdirSync(directory, { recursive: true });
  const tarball = run("npm", "pack", "--loglevel=error", `${name}@${version}`).trim();
  run("tar", "xzf", tarball, "-C", directory, "--strip-components=1");
  const manifest = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
  console.log(name, manifest.version);
  return manifest;
}

/** The dependencies whose types these packages export as their own. */
const reexported = { expo: "expo-modules-core", "react-native": "@react-native/virtualized-lists" };

try {
  for (const name of Object.keys({ ...json("package.json").dependencies, ...json("example/package.json").dependencies })) {
    const { dependencies } = unpack(name === "react" ? "@types/react" : name);
    if (reexported[name]) unpack(reexported[name], dependencies[reexported[name]]);
  }
  cpSync(join(root, "src"), join(app, "src"), { recursive: true });
  cpSync(join(root, "package.json"), join(app, "package.json"));
  cpSync(join(root, "example/src"), join(app, "example"), { recursive: true });
  writeFileSync(join(app, "FirstApp.tsx"), firstApp);
  writeFileSync(join(app, "env.d.ts"), "declare const process: { env: Record<string, string | undefined> };");
  const paths = { "@parleychat/react-native": ["./src/index.ts"], "@parleychat/react-native/*": ["./src/*.ts"] };
  for (const [name, [path]] of Object.entries(json("tsconfig.json").compilerOptions.paths))
    paths[name] = [name.startsWith("@parleychat/") ? resolve(root, path) : path];
  const config = { extends: join(root, "tsconfig.json"), compilerOptions: { paths }, include: ["."] };
  writeFileSync(join(app, "tsconfig.json"), JSON.stringify(config));
  execFileSync(join(root, "node_modules/.bin/tsc"), ["-p", app], { stdio: "inherit" });
  console.log("ok: types");
  execFileSync(process.execPath, [join(root, "test/spm.mjs"), join(app, "node_modules/react-native")], { stdio: "inherit" });
} finally {
  rmSync(app, { recursive: true, force: true });
}
