// With the oldest Expo that the package supports. newest.mjs checks the types against the newest.
// Follows example/README.md outside the checkout, with the tarballs in dist/: the app must type-check, Metro must bundle
// it to Hermes bytecode for Android and iOS, and Expo must find the native modules. It downloads Expo and React Native.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { firstApp } from "./first-app.mjs";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const tarballs = readdirSync(at("../../../dist"))
  .filter((name) => /^parleychat-(client|react)-.*\.tgz$/.test(name))
  .map((name) => at(`../../../dist/${name}`));
const outside = mkdtempSync(join(tmpdir(), "parley-metro-"));
const app = join(outside, "app");
const env = { ...process.env, CI: "1", EXPO_NO_TELEMETRY: "1", EXPO_OFFLINE: "1", EXPO_NO_DEPENDENCY_VALIDATION: "1", DO_NOT_TRACK: "1" };
const run = (command, ...args) => execFileSync(command, args, { cwd: app, env, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] });
const tool = (name, ...args) => run(join(app, "node_modules/.bin", name), ...args);

try {
  cpSync(at("../example"), app, { recursive: true, filter: (path) => !path.endsWith("node_modules") });
  run("npm", "install", "--no-audit", "--no-fund", "--loglevel=error", ...tarballs);

  // The package's source is checked too, here against the real declarations of React Native and Expo.
  for (const name of ["src", "package.json"]) cpSync(at(`../${name}`), join(app, "package-source", name), { recursive: true });
  writeFileSync(join(app, "FirstApp.tsx"), firstApp);
  const paths = { "@parleychat/react/internal": ["./node_modules/@parleychat/react/dist/types/internal.d.ts"] };
  writeFileSync(join(app, "with-source.json"), JSON.stringify({ extends: "./tsconfig.json", compilerOptions: { paths } }));
  tool("tsc", "-p", "with-source.json");
  rmSync(join(app, "package-source"), { recursive: true });
  console.log("ok: types");

  tool("expo", "export", "--platform", "android", "--platform", "ios", "--source-maps", "--max-workers", "2");
  const { fileMetadata } = JSON.parse(readFileSync(join(app, "dist/metadata.json"), "utf8"));
  for (const platform of ["android", "ios"]) {
    const bundle = join(app, "dist", fileMetadata[platform].bundle);
    assert.match(bundle, /\.hbc$/);
    const { sources } = JSON.parse(readFileSync(`${bundle}.map`, "utf8"));
    for (const file of ["react-native/dist/client.js", "react-native/dist/components.js", "react/dist/hooks.js", "client/dist/host.js"]) {
      assert.equal(sources.filter((source) => source.endsWith(`@parleychat/${file}`)).length, 1, file);
    }
    assert.deepEqual(
      sources.filter((source) => /react-dom|lazy-dialogs|@parleychat\/react\/dist\/index/.test(source)),
      [],
    );
    console.log(`ok: ${platform}, ${statSync(bundle).size} bytes`);
  }

  const { modules } = JSON.parse(tool("expo-modules-autolinking", "resolve", "--platform", "android", "--json"));
  const linked = modules.find(({ packageName }) => packageName === "@parleychat/react-native");
  assert.match(linked.projects[0].sourceDir, /android-work$/);
  assert.match(JSON.stringify(linked.projects), /ParleyPlatformModule/);
  const turboModule = (platform) => {
    const { dependencies } = JSON.parse(tool("expo-modules-autolinking", "react-native-config", "--platform", platform, "--json"));
    return dependencies["@parleychat/react-native"].platforms[platform];
  };
  assert.match(turboModule("ios").podspecPath, /ParleyMls\.podspec$/);
  assert.ok(statSync(join(turboModule("android").cxxModuleCMakeListsPath, "../../cpp/mls/parley_module_0.c")).size > 0);
  console.log("ok: autolinking");
} catch (error) {
  console.error(error.stdout ?? "");
  throw error;
} finally {
  rmSync(outside, { recursive: true, force: true });
}
