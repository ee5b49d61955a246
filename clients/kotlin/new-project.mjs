// Makes a Maven project outside the checkout from the release archive and the snippets of docs/sdk/android.md, and sends a message with it.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const manual = readFileSync(at("../../docs/sdk/android.md"), "utf8");
const blocks = [...manual.matchAll(/^```\w+\n(.*?)^```/gms)].map(([, text]) => text);
const snippet = (marker) => blocks.find((text) => text.includes(marker)) ?? assert.fail(`the manual has no snippet with ${marker}`);
const kotlin = "2.2.10"; // the oldest that the SDK supports

const home = mkdtempSync(`${tmpdir()}/parley-maven-`);
const run = (command, args, env) =>
  execFileSync(command, args, {
    cwd: home,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
    timeout: 3_600_000,
    env: { ...process.env, ...env },
  }).trim();
const parley = process.env.PARLEY_TEST_BINARY ?? at("../../bin/parley");
// Maven never fetches a version twice, so each run has its own.
const version = `0.0.0-test.${Date.now()}`;
const server = spawn(parley, ["serve", "--dev", "--listen", "127.0.0.1:0"], { cwd: home, stdio: ["ignore", "pipe", "ignore"] });

try {
  const [ready] = await once(createInterface(server.stdout), "line");
  const address = ready.replace("listening on http://", "");
  run(at("../../scripts/kotlin-pack.sh"), [home], { VERSION: version });
  run("tar", ["--extract", "--file", `parley-kotlin_${version}.tar.gz`]);

  mkdirSync(`${home}/src/main/kotlin`, { recursive: true });
  writeFileSync(`${home}/src/main/kotlin/Main.kt`, snippet("suspend fun main").replace("127.0.0.1:8080", address));
  writeFileSync(
    `${home}/pom.xml`,
    `<project>
    <modelVersion>4.0.0</modelVersion><groupId>example</groupId><artifactId>hello</artifactId><version>1</version>
    ${snippet("<repositories>").replace("VERSION", version)}
    <build><sourceDirectory>src/main/kotlin</sourceDirectory><plugins><plugin>
      <groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-maven-plugin</artifactId><version>${kotlin}</version>
    </plugin></plugins></build>
  </project>`,
  );
  run(
    "mvn",
    [
      "--batch-mode",
      "--quiet",
      "--log-file",
      "maven.log",
      "-Dkotlin.compiler.daemon=false",
      "-Dmdep.outputFile=classpath",
      "kotlin:compile",
      "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath",
    ],
    { MAVEN_OPTS: `-XX:TieredStopAtLevel=1 ${process.env.MAVEN_OPTS ?? ""}` },
  );
  const classpath = readFileSync(`${home}/classpath`, "utf8");

  const [ann, bob] = ["ann", "bob"].map((user) => run(parley, ["token", user]));
  const asBob = async (path) => {
    const response = await fetch(`http://${address}/v1/${path}`, { headers: { Authorization: `Bearer ${bob}` } });
    assert.equal(response.status, 200);
    return response.text();
  };
  await asBob("conversations"); // creates the user
  assert.match(run("java", ["-cp", `target/classes:${classpath}`, "MainKt"], { PARLEY_TOKEN: ann }), /^sent as message \d+$/);
  assert.match(await asBob("conversations"), /Hello from Kotlin/);
  console.log("a new Maven project has sent a message");

  for (const group of new Set(classpath.match(/[^:]*\/io\/github\/parleychat(?=\/)/g))) {
    for (const name of ["parent", "mls", "jvm"]) rmSync(`${group}/parley-${name}/${version}`, { recursive: true, force: true });
  }
  rmSync(home, { recursive: true, force: true });
} catch (error) {
  console.error(`the project and maven.log are in ${home}`);
  throw error;
} finally {
  server.kill("SIGKILL");
}
