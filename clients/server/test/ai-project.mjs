// A directory in which examples/assistant finds its packages and both built SDKs.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "./project.mjs";

export function copyAssistant() {
  const directory = mkdtempSync(join(tmpdir(), "parley-ai-"));
  const [example, modules] = [`${root}examples/assistant`, join(directory, "node_modules")];
  cpSync(example, directory, { recursive: true, filter: (path) => !path.endsWith("node_modules") });
  mkdirSync(join(modules, "@parleychat"), { recursive: true });
  for (const name of readdirSync(`${example}/node_modules`)) {
    if (name !== "@parleychat") symlinkSync(`${example}/node_modules/${name}`, join(modules, name));
  }
  symlinkSync(`${root}clients/js`, join(modules, "@parleychat/client"));
  symlinkSync(`${root}clients/server/node`, join(modules, "@parleychat/server"));
  return directory;
}
