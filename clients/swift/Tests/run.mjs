// Runs the Swift tests that need a server: `unit` for the built XCTest suite, and `package` for a new package
// outside the checkout that uses the release archive and the manual's example.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { Control } from "../../js/scenario/stage.mjs";

const at = (path) => fileURLToPath(new URL("../../../" + path, import.meta.url));
const day = 86_400_000;

/** Runs a command with the toolchain, and returns its output if `quiet`. Like an iOS app, it gets no JIT compiler. */
async function swift(command, { env, cwd, quiet } = {}) {
  const child = spawn(at("scripts/swift.sh"), command, {
    cwd,
    env: { ...process.env, JSC_useJIT: "0", ...env },
    stdio: ["ignore", quiet ? "pipe" : "inherit", "inherit"],
    timeout: 3_600_000,
  });
  const [output, [code, signal]] = await Promise.all([quiet && text(child.stdout), once(child, "exit")]);
  assert.equal(signal ?? code, 0, `${command.join(" ")} failed`);
  return output;
}

async function unit(stage, url) {
  const test = async (prefix, filter, env) => {
    const users = await Promise.all(Array.from({ length: 60 }, (_, i) => stage.token(prefix + i, day)));
    await swift(["swift", "test", "--skip-build", "--disable-swift-testing", "--package-path", at("clients/swift"), ...filter], {
      env: { PARLEY_URL: url, PARLEY_TOKENS: users.join(" "), ...env },
    });
  };
  await test("user", ["--skip", "WithoutWebAssembly"]);
  await test("plain", ["--filter", "WithoutWebAssembly"], { JSC_useWasm: "0" });
}

async function newPackage(stage, url) {
  const examples = [...readFileSync(at("docs/sdk/ios.md"), "utf8").matchAll(/```swift\n(.*?)```/gs)].map(([, code]) => code);
  const example = (word) => examples.find((code) => code.includes(word)) ?? assert.fail(`the manual has no example with ${word}`);
  const directory = mkdtempSync(join(tmpdir(), "parley-swift-"));
  try {
    execFileSync(at("scripts/swift-pack.sh"), [directory]);
    execFileSync("tar", ["--extract", "--file", readdirSync(directory)[0]], { cwd: directory });
    for (const file of ["LICENSE", "THIRD_PARTY_NOTICES"]) assert.ok(readFileSync(join(directory, "parley-swift", file)).length > 0);
    const cwd = join(directory, "hello");
    mkdirSync(join(cwd, "Sources"), { recursive: true });
    writeFileSync(join(cwd, "Package.swift"), example("PackageDescription"));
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
