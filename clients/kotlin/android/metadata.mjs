// Fails if an AAR demands more of an app than docs/sdk/android.md promises: node metadata.mjs FILE.aar...
// The Android Gradle Plugin makes the same checks, and fails the app's build.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";

const manual = readFileSync(new URL("../../../docs/sdk/android.md", import.meta.url), "utf8");
const sample = readFileSync(new URL("../sample/build.gradle.kts", import.meta.url), "utf8");

function find(text, pattern) {
  return pattern.exec(text)?.[1] ?? assert.fail(`nothing matches ${pattern}`);
}

const promised = {
  minSdk: find(manual, /`minSdk` (\d+)/),
  compileSdk: find(manual, /`compileSdk` (\d+)/),
  plugin: find(sample, /"com\.android\.application"\) version "([\d.]+)"/),
  extension: "0",
};
assert.equal(find(sample, /minSdk = (\d+)/), promised.minSdk, "the sample's minSdk must be the manual's");
assert.equal(find(sample, /compileSdk = (\d+)/), promised.compileSdk, "the sample's compileSdk must be the manual's");

/** Returns the AAR's manifest and its metadata, as one text. */
function read(aar) {
  const entries = ["AndroidManifest.xml", "META-INF/com/android/build/gradle/aar-metadata.properties"];
  const directory = mkdtempSync(join(tmpdir(), "parley-aar-"));
  try {
    execFileSync("jar", ["--extract", "--file", resolve(aar), ...entries], { cwd: directory });
    return entries.map((entry) => readFileSync(join(directory, entry), "utf8")).join("\n");
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const files = process.argv.slice(2);
assert.ok(files.length > 0, "usage: metadata.mjs FILE.aar...");
for (const aar of files) {
  const text = read(aar);
  const needed = {
    minSdk: find(text, /minSdkVersion="(\d+)"/),
    compileSdk: find(text, /minCompileSdk=(\d+)/),
    plugin: /minAndroidGradlePluginVersion=([\d.]+)/.exec(text)?.[1] ?? "0",
    extension: /minCompileSdkExtension=(\d+)/.exec(text)?.[1] ?? "0",
  };
  for (const [name, version] of Object.entries(needed)) {
    const fits = version.localeCompare(promised[name], "en", { numeric: true }) <= 0;
    assert.ok(fits, `${basename(aar)} needs ${name} ${version}, but apps are promised ${promised[name]}`);
  }
  assert.doesNotMatch(text, /coreLibraryDesugaringEnabled=true/, `${basename(aar)} needs core library desugaring`);
}
console.log(`${files.length} AARs fit minSdk ${promised.minSdk} and compileSdk ${promised.compileSdk}`);
