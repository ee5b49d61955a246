// Checks the imports of all TypeScript in the repository, as layering_test.go does for Go.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path/posix";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));

// The packages, lowest first, each with its layers, lowest first. A layer lists units, and a unit is one or more
// paths with spaces between them. A file imports only from its own unit and from lower layers, even if it imports
// only types. The longest path that matches a file wins, and "./" is the package's own directory without its folders.
const packages = {
  "clients/server/node/src": [["./"], ["ai/"]],
  "clients/js/src": [
    ["wire/", "text/", "core/clock.ts"],
    // The public types, the stores, and helpers.
    ["./"],
    ["media.ts"],
    // The device.
    ["core/ views.ts"],
    ["timeline/"],
    // The client of a tab.
    ["client.ts tabs.ts mirror.ts devices-api.ts forward.ts push.ts reply-writer.ts room-visit.ts search.ts", "encryption/"],
    ["index.ts"],
    // The optional entry points, and what phones and other hosts add.
    ["web-push.ts", "calling/ calls.ts", "assistant/ ai.ts", "encryption.ts", "encryption-node.ts", "sqlite/ sqlite.ts"],
    ["sqlite-node.ts"],
    ["host/"],
    ["embedded/"],
  ],
  "clients/react/src": [
    ["locales/"],
    // Helpers, the state that all components share, and the building blocks.
    ["base/"],
    ["uploads/"],
    ["state/"],
    ["ui/"],
    // The features.
    ["people/", "presence/", "reactions/", "search/", "devices/", "links/", "polls/", "calls/", "tools/"],
    ["text/", "encryption/"],
    ["attachments/", "composer/", "groups/", "pins/", "threads/"],
    ["rooms/"],
    ["messages/"],
    // The two panes, what arranges them, and the exports.
    ["conversation/"],
    ["list/"],
    ["shell/"],
    ["public/"],
    ["./"],
  ],
  "clients/react-native/src": [["ui/"], ["./"], ["messages/"], ["screens/"], ["components.ts"]],
  "web/src": [["locales/"], ["./ oidc/"]],
  "web/worker": [["./"]],
  "web/console": [["./"]],
};

/** Imports that may go upwards, each with its reason. */
const exceptions = new Set([
  // Any feature can open a dialog by its name, and all dialogs are one chunk that is loaded on demand.
  "clients/react/src/ui/on-demand.tsx imports clients/react/src/shell/lazy-dialogs.ts",
]);

/** What the packages call each other, as in their tsconfig.json. */
const aliases = [
  [/^@parleychat\/client$/, "clients/js/src/index.ts"],
  [/^@parleychat\/client\/host$/, "clients/js/src/host/index.ts"],
  [/^@parleychat\/client\/([\w-]+)$/, "clients/js/src/$1.ts"],
  [/^@parleychat\/react\/(hooks|internal)$/, "clients/react/src/$1.ts"],
  [/^@parleychat\/react\/src\//, "clients/react/src/"],
];

const listed = execFileSync("git", ["ls-files", "-co", "--exclude-standard", "*.ts", "*.tsx"], { cwd: root, encoding: "utf8" });
const files = new Set(listed.split("\n").filter((file) => file && !file.includes("/testdata/") && existsSync(root + file)));

/** Returns the TypeScript file that a specifier names, or undefined for a library or another kind of file. */
function resolve(file, specifier) {
  const alias = aliases.find(([pattern]) => pattern.test(specifier));
  if (!alias && !specifier.startsWith(".")) return undefined;
  const path = alias ? specifier.replace(...alias) : join(dirname(file), specifier);
  return [path.replace(/\.js$/, ".ts"), path + ".ts", path + ".tsx"].find((candidate) => files.has(candidate));
}

/**
 * Returns a file's imports. All but `import type` and `export type` count as run-time imports, because
 * verbatimModuleSyntax compiles `import { type T } from "x"` to `import {} from "x"`, which evaluates the module.
 * So does `import("x")`, even in a type.
 */
function importsOf(file) {
  const source = readFileSync(root + file, "utf8");
  const declarations = source.matchAll(/^(?:import|export)(?<typeOnly> type)?\s[^;"']*?\bfrom\s*["'](?<specifier>[^"']+)/gm);
  const bareOrDynamic = source.matchAll(/(?:^import\s+|\bimport\(\s*)["'](?<specifier>[^"']+)/gm);
  return [...declarations, ...bareOrDynamic]
    .map(({ groups }) => ({ target: resolve(file, groups.specifier), atRunTime: !groups.typeOnly }))
    .filter(({ target }) => target);
}

const graph = new Map([...files].map((file) => [file, importsOf(file)]));

/** Every path of the table, longest first, with its unit and rank. */
const places = Object.entries(packages)
  .flatMap(([directory, layers]) => layers.map((units) => ({ directory, units })))
  .flatMap(({ directory, units }, rank) => units.flatMap((unit) => unit.split(" ").map((path) => ({ directory, path, unit, rank }))))
  .sort((a, b) => b.path.length - a.path.length);

function contains({ directory, path }, file) {
  return path === "./" ? dirname(file) === directory : file.startsWith(`${directory}/${path}`);
}

const placeOf = (file) => places.find((place) => contains(place, file));

/** The files that need a rank. Tests, examples and build scripts may import anything. */
const ranked = [...files].filter((file) => Object.keys(packages).some((directory) => file.startsWith(directory + "/")));

test("every source file has a layer, and every path of the table has files", () => {
  const unplaced = ranked.filter((file) => !placeOf(file));
  assert.deepEqual(unplaced, [], "add these files' folders to the table in tools/js/layering.test.mjs");
  const unused = places.filter((place) => !ranked.some((file) => contains(place, file)));
  assert.deepEqual(unused, [], "remove these paths from the table in tools/js/layering.test.mjs");
});

test("files import only from their own unit and lower layers", () => {
  const upwards = new Set();
  for (const file of ranked.filter(placeOf)) {
    const from = placeOf(file);
    for (const { target } of graph.get(file)) {
      const to = placeOf(target);
      const allowed = to && (to.rank < from.rank || (to.rank === from.rank && to.unit === from.unit));
      if (!allowed) upwards.add(`${file} imports ${target}`);
    }
  }
  assert.deepEqual([...upwards].sort(), [...exceptions].sort());
});

test("no file is in a circle of imports at run time", () => {
  const circles = [];
  const visited = new Set();
  function visit(file, path) {
    if (path.includes(file)) circles.push([...path.slice(path.indexOf(file)), file].join(" -> "));
    if (visited.has(file)) return;
    visited.add(file);
    for (const { target, atRunTime } of graph.get(file)) {
      if (atRunTime) visit(target, [...path, file]);
    }
  }
  for (const file of files) visit(file, []);
  assert.deepEqual(circles, []);
});
