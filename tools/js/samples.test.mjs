// Keeps the Compose and SwiftUI samples short, and the manuals' snippets equal to them.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fromRoot } from "./baselines.mjs";

const linesMax = 320;

/** `standalone` matches the snippets that the SDK's own tests build as a new project. */
const samples = [
  {
    manual: "docs/sdk/android.md",
    sources: "clients/kotlin/sample/src/main/kotlin",
    project: ["clients/kotlin/sample/settings.gradle.kts", "clients/kotlin/sample/build.gradle.kts"],
    standalone: /suspend fun main/,
  },
  { manual: "docs/sdk/ios.md", sources: "clients/swift/Sample/Sources", project: [], standalone: /PackageDescription|CommandLine/ },
];

const read = (path) => readFileSync(fromRoot(path), "utf8");
const unindented = (code) => "\n" + code.replace(/^ +/gm, "");

for (const { manual, sources, project, standalone } of samples) {
  const files = readdirSync(fromRoot(sources)).map((name) => read(`${sources}/${name}`));

  test(`${sources} has at most ${linesMax} lines`, () => {
    const lines = files.join("").match(/\n/g).length;
    assert.ok(lines <= linesMax, `it has ${lines}`);
  });

  test(`the snippets of ${manual} come from the sample`, () => {
    const sample = unindented([...files, ...project.map(read)].join(""));
    const blocks = [...read(manual).matchAll(/^```(?:kotlin|swift)\n(.*?)^```/gms)];
    const snippets = blocks.map(([, code]) => code).filter((code) => !standalone.test(code));
    assert.ok(snippets.length > 0);
    for (const code of snippets) assert.ok(sample.includes(unindented(code)), `the sample lacks:\n${code}`);
  });
}
