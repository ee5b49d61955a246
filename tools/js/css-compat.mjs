// Fails if the built style sheet of the React package lacks a CSS variable that the latest release documents.
//
//   node tools/js/css-compat.mjs                           check clients/react/dist
//   node tools/js/css-compat.mjs --record CHECKOUT DIR     write the variables in CHECKOUT's manual to DIR
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { baselineOf, fromRoot, linesOf, release, report } from "./baselines.mjs";

const baseline = "css-variables.txt";

/** Returns the variables in the first column of the manual's table, on whichever page that is. */
function documented(checkout) {
  const pages = readdirSync(join(checkout, "docs"), { recursive: true }).filter((name) => name.endsWith(".md"));
  const manual = pages.map((name) => readFileSync(join(checkout, "docs", name), "utf8")).join("\n");
  const table = /^\| Variable, after `--parley-` .*\n((?:\|.*\n)+)/m.exec(manual);
  if (!table) throw new Error(`no page in ${checkout}/docs has the table "Variable, after --parley-"`);
  const cells = table[1].split("\n").map((row) => row.split("|")[1] ?? "");
  return [...cells.join().matchAll(/`([\w-]+)`/g)].map(([, name]) => `--parley-${name}`).sort();
}

function check() {
  const dir = fromRoot("clients/react");
  const { exports } = JSON.parse(readFileSync(join(dir, "package.json"), "utf8"));
  const sheet = readFileSync(join(dir, exports["./styles.css"].default), "utf8");
  const inManual = documented(fromRoot(""));
  const problemsOf = (name) => [
    ...(sheet.includes(`${name}:`) ? [] : [`${name}: no longer defined`]),
    ...(new RegExp(`var\\(${name}[,)]`).test(sheet) ? [] : [`${name}: no longer used by any rule`]),
    ...(inManual.includes(name) ? [] : [`${name}: no longer documented`]),
  ];
  report(`the CSS variables of ${release}`, linesOf(baselineOf(baseline)).flatMap(problemsOf));
}

const [option, checkout, dir] = process.argv.slice(2);
if (option === "--record") writeFileSync(join(dir, baseline), `${documented(checkout).join("\n")}\n`, { flag: "wx" });
else check();
