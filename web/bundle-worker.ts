import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { build, type Plugin, type ResolvedConfig, type Rolldown } from "vite";

/** The chunks that are not in the first script, but that every user needs offline. */
const offlineChunks = ["own-dialogs", "AttachDialog", "message-menus", "VoiceNote", "upload-blob"];

/** The browser fetches these when the user installs the app, and keeps its own copy. */
const launcherIcons = ["icons/512.png", "icons/maskable.png"];

/** Returns the files of offlineChunks and of all that they import. */
function offlineFiles(bundle: Rolldown.OutputBundle): Set<string> {
  const files = new Set(Object.keys(bundle).filter((file) => offlineChunks.some((name) => file.startsWith(`assets/${name}-`))));
  for (const file of files) {
    const output = bundle[file];
    if (output?.type !== "chunk") continue;
    for (const needed of [...output.imports, ...(output.viteMetadata?.importedCss ?? [])]) files.add(needed);
  }
  return files;
}

/** Bundles worker/main.ts into sw.js, with the list and a digest of the page's files. A change
 * to any of them changes sw.js, which makes browsers install it again. */
export function bundleWorker(): Plugin {
  let config: ResolvedConfig;
  return {
    name: "bundle-worker",
    apply: "build",
    configResolved: (resolved) => {
      config = resolved;
    },
    async writeBundle(_, bundle) {
      const { outDir, target } = config.build;
      const files = readdirSync(outDir, { recursive: true, withFileTypes: true })
        .filter((e) => e.isFile())
        .map((e) => relative(outDir, join(e.parentPath, e.name)))
        .sort();
      const digest = createHash("sha256");
      for (const name of files) digest.update(name).update(readFileSync(join(outDir, name)));
      // Code that the page does not name is imported on demand, and only encryption and some dialogs are.
      const page = readFileSync(join(outDir, "index.html"), "utf8");
      const offline = offlineFiles(bundle);
      const lazy = files.filter((name) => /\.(js|css|wasm)$/.test(name) && !page.includes(name) && !offline.has(name));
      const assets = files.filter((name) => name !== "index.html" && !lazy.includes(name) && !launcherIcons.includes(name));
      const oidc = lazy.filter((name) => name.startsWith("assets/oidc-"));
      const languages = readdirSync(join(config.root, "src/locales")).map((name) => name.replace(".ts", ""));
      const catalogs = lazy.filter((name) => languages.some((language) => name.startsWith(`assets/${language}-`)));
      const emoji = lazy.filter((name) => name.startsWith("assets/data-")); // Emojibase's data.json, which only the picker fetches
      const media = lazy.filter((name) => /^assets\/(livekit-room|call-worker|place-tags)-/.test(name)); // large, and not needed offline
      await build({
        configFile: false,
        root: config.root,
        publicDir: false,
        define: {
          ASSETS: JSON.stringify(assets),
          ENCRYPTION: JSON.stringify(lazy.filter((name) => !catalogs.includes(name) && !emoji.includes(name) && !media.includes(name))),
          OIDC: JSON.stringify(oidc),
          CATALOGS: JSON.stringify(catalogs),
          VERSION: JSON.stringify(digest.digest("hex").slice(0, 16)),
        },
        build: {
          outDir,
          target,
          emptyOutDir: false,
          reportCompressedSize: false,
          lib: { entry: "worker/main.ts", formats: ["iife"], name: "worker", fileName: () => "sw.js" },
        },
      });
    },
  };
}
