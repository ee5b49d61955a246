// Fails if the Kotlin or the Swift SDK lacks a public declaration of the latest release. It needs no compiler, but
// Kotlin's generated sources must be there: see clients/kotlin/generate.
//
//   node tools/js/native-compat.mjs kotlin|swift
//   node tools/js/native-compat.mjs --record CHECKOUT DIR     write the declarations of CHECKOUT to DIR
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { baselineOf, fromRoot, linesOf, release, report } from "./baselines.mjs";
import { declarationsOf, signatureOf } from "./declarations.mjs";

/** The source directories of each library, by the name of its baseline. */
const libraries = {
  "kotlin-android.txt": ["kotlin/common/src/main", "kotlin/generated/main", "kotlin/android/src/main"],
  "kotlin-jvm.txt": ["kotlin/common/src/main", "kotlin/generated/main", "kotlin/jvm/src/main"],
  "swift.txt": ["swift/Sources/Parley"],
  "swift-notifications.txt": ["swift/Sources/ParleyNotifications"],
};

function declarations(checkout, baseline) {
  const files = libraries[baseline]
    .map((dir) => join(checkout, "clients", dir))
    .flatMap((dir) => readdirSync(dir, { recursive: true }).map((name) => join(dir, name)))
    .filter((file) => /\.(kt|swift)$/.test(file));
  // Kotlin's package is part of a name. A Swift module is a directory.
  const byPackage = new Map();
  for (const source of files.map((file) => readFileSync(file, "utf8"))) {
    const prefix = /^package ([\w.]+)$/m.exec(source)?.[1].concat(" ") ?? "";
    byPackage.set(prefix, [...(byPackage.get(prefix) ?? []), source]);
  }
  return [...byPackage].flatMap(([prefix, sources]) => declarationsOf(sources).map((line) => prefix + line)).sort();
}

/** Reports whether every call of a released function also compiles with the current one. */
function accepts(current, released, isSwift) {
  const [now, old] = [current, released].map(signatureOf);
  if (!now || !old || now.before !== old.before || now.after !== old.after) return false;
  const isLambda = (parameter) => parameter?.includes("->") ?? false;
  if (isLambda(old.parameters.at(-1)) && now.parameters.at(-1)?.replace(" = _", "") !== old.parameters.at(-1).replace(" = _", "")) {
    return false; // a trailing lambda must stay last
  }
  const expected = [...old.parameters];
  for (const parameter of now.parameters) {
    // Swift matches arguments by their labels. Kotlin also does so by position, so new ones go at the end.
    const mayBeNew = isSwift || expected.length === 0 || (expected.length === 1 && isLambda(expected[0]));
    if (parameter === expected[0] || parameter === `${expected[0]} = _`) expected.shift();
    else if (!mayBeNew || !parameter.endsWith(" = _")) return false;
  }
  return expected.length === 0;
}

function check(language) {
  for (const baseline of Object.keys(libraries).filter((name) => name.startsWith(language))) {
    const current = declarations(fromRoot(""), baseline);
    const isKept = (line) => current.includes(line) || current.some((now) => accepts(now, line, language === "swift"));
    const lost = linesOf(baselineOf(baseline)).filter((line) => !isKept(line));
    report(
      `${baseline} of ${release}`,
      lost.map((line) => `removed or changed: ${line}`),
    );
  }
}

const [argument, checkout, dir] = process.argv.slice(2);
if (argument === "--record") {
  for (const name of Object.keys(libraries)) writeFileSync(join(dir, name), `${declarations(checkout, name).join("\n")}\n`, { flag: "wx" });
} else if (argument === "kotlin" || argument === "swift") {
  check(argument);
} else {
  throw new Error("usage: native-compat.mjs kotlin|swift, or native-compat.mjs --record CHECKOUT DIR");
}
