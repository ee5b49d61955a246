// The license notices of the third-party code that the SDK and the messenger ship: the MLS module, age, markdown-it and their dependencies.
import { existsSync, readdirSync, readFileSync } from "node:fs";

const at = (path) => new URL(path, import.meta.url);

/** Adds the license of a package and those of its dependencies, by name and version. */
function collect(found, name, parent = "") {
  const directory = [`${parent}node_modules/${name}/`, `node_modules/${name}/`].find((path) => existsSync(at(path)));
  const { version, dependencies = {} } = JSON.parse(readFileSync(at(directory + "package.json"), "utf8"));
  const license = readdirSync(at(directory)).find((file) => file.startsWith("LICENSE"));
  found.set(`${name} ${version}`, readFileSync(at(directory + license), "utf8").trim());
  for (const dependency of Object.keys(dependencies)) {
    if (dependency !== "argparse") collect(found, dependency, directory); // only markdown-it's command uses it
  }
  return found;
}

export function notices() {
  const found = new Map();
  for (const name of ["age-encryption", "linkify-it", "markdown-it"]) collect(found, name);
  const packages = [...found].map(([name, license]) => `\n${"=".repeat(80)}\n${name} (npm)\n\n${license}\n`);
  return readFileSync(at("../mls/crate/THIRD_PARTY_NOTICES"), "utf8") + packages.join("");
}
