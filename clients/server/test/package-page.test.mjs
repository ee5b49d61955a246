// "Parley in one page" is short, and each SDK package has it as AGENTS.md.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { root } from "./project.mjs";

const page = "docs/start/one-page.md";
const manual = "https://github.com/parleychat/parley/blob/main/docs/";
const directory = mkdtempSync(join(tmpdir(), "parley-package-page-"));
after(() => rmSync(directory, { recursive: true, force: true }));
for (const path of [page, "docs/tools/package-page.sh"]) cpSync(root + path, join(directory, path));

const run = (cwd, program, ...args) => execFileSync(program, args, { cwd, encoding: "utf8" });

function check(copy, readme) {
  assert.equal(copy.replaceAll(manual, "../"), readFileSync(root + page, "utf8"));
  assert.ok(Buffer.byteLength(copy) < 8000, `the page has ${Buffer.byteLength(copy)} bytes in a package, and must have fewer than 8,000`);
  for (const [, link] of copy.matchAll(/\]\(([^)]+)\)/g)) assert.ok(link.startsWith(manual), `start the link ${link} with ../`);
  assert.match(readme, /AGENTS\.md/);
}

for (const path of ["clients/js", "clients/react", "clients/react-native", "clients/server/node"]) {
  test(`the npm package of ${path} has the page`, () => {
    // Only the first step of prepack runs, and in a copy, because the build would replace files that other suites are reading.
    const cwd = join(directory, path);
    const manifest = JSON.parse(readFileSync(join(root, path, "package.json"), "utf8"));
    manifest.scripts.prepack = manifest.scripts.prepack.split(" && ")[0];
    mkdirSync(cwd, { recursive: true });
    writeFileSync(join(cwd, "package.json"), JSON.stringify(manifest));
    const tarball = run(cwd, "npm", "pack", "--silent").trim();
    check(run(cwd, "tar", "-xOf", tarball, "package/AGENTS.md"), readFileSync(join(root, path, "README.md"), "utf8"));
    assert.ok(!existsSync(join(cwd, "AGENTS.md")), "packing leaves the copy behind");
  });
}

test("the Python package has the page", () => {
  run(directory, `${root}scripts/python-pack.sh`, directory);
  const wheel = readdirSync(directory).find((name) => name.endsWith(".whl"));
  run(directory, "python3", "-m", "zipfile", "--extract", wheel, "site");
  check(
    readFileSync(join(directory, "site/parley_server/AGENTS.md"), "utf8"),
    readFileSync(`${root}clients/server/python/README.md`, "utf8"),
  );
});
