// Installs the three packages in an empty directory outside the checkout.
import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../../..", import.meta.url));

/** Returns the options with which a program runs in that directory. Python finds its dependencies where scripts/tools.sh put them. */
export function install(cwd) {
  const env = { ...process.env, PYTHONPATH: `${cwd}/site:${root}bin/python`, GOWORK: "off", PYTHONDONTWRITEBYTECODE: "" };
  const options = { cwd, env, encoding: "utf8" };
  const run = (program, ...args) => execFileSync(program, args, options).trim();

  writeFileSync(join(cwd, "package.json"), "{}");
  const tarball = run("npm", "pack", "--silent", "--ignore-scripts", `${root}clients/server/node`);
  run("npm", "install", "--silent", "--offline", "--no-audit", `./${tarball}`);

  run(`${root}scripts/python-pack.sh`, cwd);
  const wheel = readdirSync(cwd).find((name) => name.endsWith(".whl"));
  run("python3", "-m", "zipfile", "--extract", wheel, "site"); // what pip does with a pure wheel, in a tenth of the time

  // The copy of the module has only the SDK, which therefore cannot import the server.
  for (const path of ["go.mod", "clients/server/admin"]) cpSync(root + path, join(cwd, "parley", path), { recursive: true });
  cpSync(`${root}go.sum`, join(cwd, "go.sum"));
  const manifest = readFileSync(`${root}go.mod`, "utf8");
  writeFileSync(join(cwd, "go.mod"), manifest.replace(/^module (.*)/, "module shop\nrequire $1 v0.0.0\nreplace $1 => ./parley"));
  return options;
}
