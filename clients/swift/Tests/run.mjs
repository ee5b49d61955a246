// Runs the Swift tests that need a server: `unit` for the built XCTest suite, and `package` for a new package
// outside the checkout that resolves the released package by URL and runs the manual's example.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { Control } from "../../js/scenario/stage.mjs";

const at = (path) => fileURLToPath(new URL("../../../" + path, import.meta.url));
const day = 86_400_000;

/** Runs a command with the toolchain, and returns its output if `quiet`. As on iOS 16, there is no JIT compiler and no WebAssembly. */
async function swift(command, { env, cwd, quiet } = {}) {
  const child = spawn(at("scripts/swift.sh"), command, {
    cwd,
    env: { ...process.env, JSC_useJIT: "0", JSC_useWasm: "0", ...env },
    stdio: ["ignore", quiet ? "pipe" : "inherit", "inherit"],
    timeout: 3_600_000,
  });
  const [output, [code, signal]] = await Promise.all([quiet && text(child.stdout), once(child, "exit")]);
  assert.equal(signal ?? code, 0, `${command.join(" ")} failed`);
  return output;
}

async function unit(stage, url) {
  const users = await Promise.all(Array.from({ length: 80 }, (_, i) => stage.token(`user${i}`, day)));
  await swift(["swift", "test", "--skip-build", "--disable-swift-testing", "--package-path", at("clients/swift")], {
    env: { PARLEY_URL: url, PARLEY_TOKENS: users.join(" ") },
  });
}

/** Releases the package as the workflow does, into a Git repository in the directory, and returns that repository's URL. */
function publish(directory, version) {
  const repository = join(directory, "parley-swift.git");
  const env = { ...process.env, VERSION: version, DIST: directory, SWIFT_REPOSITORY: `file://${repository}` };
  const run = (command, ...args) => execFileSync(command, args, { cwd: directory, env });
  run(at("scripts/swift-pack.sh"), directory);
  writeFileSync(join(directory, "checksums.txt"), run("sha256sum", `parley-swift_${version}.tar.gz`));
  run("git", "init", "--quiet", "--bare", "--initial-branch=main", repository);
  run(at("scripts/publish/swift.sh"), `v${version}`);
  for (const file of ["LICENSE", "THIRD_PARTY_NOTICES"]) run("git", "--git-dir", repository, "cat-file", "-e", `${version}:${file}`);
  return env.SWIFT_REPOSITORY;
}

async function newPackage(stage, url) {
  const examples = [...readFileSync(at("docs/sdk/ios.md"), "utf8").matchAll(/```swift\n(.*?)```/gs)].map(([, code]) => code);
  const example = (word) => examples.find((code) => code.includes(word)) ?? assert.fail(`the manual has no example with ${word}`);
  const directory = mkdtempSync(join(tmpdir(), "parley-swift-"));
  try {
    const manifest = example("PackageDescription");
    const [, address, version] = /url: "(.*?)", from: "(.*?)"/.exec(manifest) ?? assert.fail("the manual does not add the package by URL");
    const cwd = join(directory, "hello");
    mkdirSync(join(cwd, "Sources"), { recursive: true });
    writeFileSync(join(cwd, "Package.swift"), manifest.replace(address, publish(directory, version)));
    writeFileSync(join(cwd, "Sources/main.swift"), example("PARLEY_TOKEN"));
    await swift(["swift", "build"], { cwd });
    const env = { PARLEY_TOKEN: await stage.token("ann", day) };
    assert.equal(await swift([".build/debug/hello", url], { cwd, quiet: true, env }), "ann: Hello from Swift\n");

    // The examples that need Apple's frameworks can only be parsed.
    for (const code of examples) {
      writeFileSync(join(directory, "example.swift"), code);
      await swift(["swiftc", "-frontend", "-parse", "example.swift"], { cwd: directory });
    }
    console.log("a new package sent a message with the manual's example");
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const control = await Control.start();
try {
  for (const name of process.argv.slice(2)) {
    const stage = await control.stage();
    await { unit, package: newPackage }[name](stage, (await stage.actor("swift")).url).finally(() => stage.end());
  }
} finally {
  await control.close();
}
