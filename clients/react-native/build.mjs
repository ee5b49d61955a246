// Builds dist/: an ES module and declarations for each source file. Metro does the bundling.
import { execFileSync } from "node:child_process";
import { cpSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";

process.chdir(fileURLToPath(new URL(".", import.meta.url)));
rmSync("dist", { recursive: true, force: true });

// The other packages' types come from their sources, so that this build does not depend on theirs.
const emit = [
  "--noEmit",
  "false",
  "--allowImportingTsExtensions",
  "--rewriteRelativeImportExtensions",
  "--declaration",
  "--rootDir",
  "..",
  "--outDir",
  "dist/all",
];
execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", "-p", ".", ...emit], { stdio: "inherit" });
cpSync("dist/all/react-native/src", "dist", { recursive: true });
rmSync("dist/all", { recursive: true });
