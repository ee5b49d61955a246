import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { defineConfig, type Plugin } from "vite";
import { notices as licenses } from "../clients/js/notices.mjs";
import { scopeCss } from "../clients/react/scope-css.mjs";
import { bundleWorker } from "./bundle-worker.ts";

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const outDir = process.env.WEB_OUT ?? here("dist");

const license = (name: string, path: string) => `\n${"=".repeat(80)}\n${name} (npm)\n\n${readFileSync(here(path), "utf8").trim()}\n`;
// sugar-high has no license file. Its manifest names the license and the source.
const ownLicenses = () => license("sugar-high", "../clients/react/node_modules/sugar-high/package.json") + license("oauth4webapi", "node_modules/oauth4webapi/LICENSE.md") + license("emojibase-data", "../clients/react/node_modules/emojibase-data/LICENSE")
  + license("preact", "node_modules/preact/LICENSE") + license("qr", "../clients/react/node_modules/qr/LICENSE-MIT")
  + license("photoswipe", "../clients/react/node_modules/photoswipe/LICENSE")
  + license("exifreader, unmodified, with its source at https://github.com/mattiasw/ExifReader", "../clients/react/node_modules/exifreader/LICENSE");
// livekit-client's file includes its dependencies. Of those, @bufbuild/protobuf has no license file.
const liveKitFiles = [
  "livekit-client/LICENSE", "@livekit/mutex/LICENSE", "@livekit/protocol/LICENSE", "@bufbuild/protobuf/package.json", "events/LICENSE", "jose/LICENSE.md",
  "loglevel/LICENSE-MIT", "machina/LICENSE", "sdp/LICENSE", "sdp-transform/LICENSE", "tslib/LICENSE.txt", "webrtc-adapter/LICENSE.md",
];
const liveKitLicenses = () => liveKitFiles.map((file) => license(file.replace(/\/[^/]+$/, ""), `../clients/react/node_modules/${file}`)).join("");
const allLicenses = () => licenses() + ownLicenses() + liveKitLicenses();

// The license notices of the MLS module, age, oauth4webapi and Emojibase. They are written last, so that the service worker does not cache them.
const notices: Plugin = {
  name: "notices",
  apply: "build",
  generateBundle() {
    const listed = new Set(allLicenses().match(/^[^\s,]+(?=.* \(npm\)$)/gm));
    for (const id of this.getModuleIds()) {
      const name = /.*\/node_modules\/((@[^/]+\/)?[^/]+)/.exec(id)?.[1];
      if (name && !listed.has(name)) this.error(`${name} is bundled without its license; add it in web/vite.config.ts`);
    }
  },
  closeBundle: () => writeFileSync(outDir + "/THIRD_PARTY_NOTICES.txt", allLicenses()),
};

// The bundle is committed, so the same source must give the same bytes: names
// come from contents, and nothing of the machine or the day goes in.
export default defineConfig({
  root: here("."),
  base: "./",
  resolve: {
    alias: {
      "@parleychat/client/encryption": here("../clients/js/src/encryption.ts"),
      "@parleychat/client/web-push": here("../clients/js/src/web-push.ts"),
      "@parleychat/client/calls": here("../clients/js/src/calls.ts"),
      "@parleychat/client/text": here("../clients/js/src/text.ts"),
      "@parleychat/client/markdown": here("../clients/js/src/markdown.ts"),
      "@parleychat/client": here("../clients/js/src/index.ts"),
      "@parleychat/react/src": here("../clients/react/src"),
      react: "preact/compat",
    },
    dedupe: ["preact"], // clients/react finds it here
  },
  css: { postcss: { plugins: [scopeCss({ applies: (file: string) => [here("src"), here("../clients/react/src")].some((directory) => file.startsWith(directory)) })] } },
  plugins: [bundleWorker(), notices],
  // Calls of createElement are shorter than those of the automatic runtime, which name every element's children.
  oxc: {
    jsx: { runtime: "classic", pragma: "jsxElement", pragmaFrag: "JsxFragment" },
    jsxInject: 'import { createElement as jsxElement, Fragment as JsxFragment } from "preact"',
  },
  build: {
    target: "es2022",
    cssTarget: ["chrome120", "firefox121", "safari16.4"],
    outDir,
    emptyOutDir: true,
    assetsInlineLimit: 0, // the server's Content-Security-Policy knows files only
    modulePreload: { polyfill: false },
    rolldownOptions: {
      output: {
        codeSplitting: { groups: [{ name: "index", tags: ["$initial"] }] }, // one script for the first load
        topLevelVar: false, // constants and classes minify better as they are written
      },
      treeshake: { manualPureFunctions: ["unpackTlds"] }, // linkify-it's list of domains, which is not used
    },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 900, // the emoji data
  },
  server: {
    fs: { allow: [here("."), here("../clients/js"), here("../clients/react"), here("../internal/mls/mls.wasm")] },
    proxy: { "/ws": { target: "ws://127.0.0.1:8080", ws: true }, "/v1": "http://127.0.0.1:8080" },
  },
});
