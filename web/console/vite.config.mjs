import { fileURLToPath } from "node:url";
import { defineConfig } from "vite";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

// The console is built after the messenger and apart from it, so the two share no chunk, and
// the messenger's service worker does not know the console's files.
export default defineConfig({
  root: here("."),
  base: "./",
  resolve: { alias: { "@parleychat/react": here("../../clients/react") } },
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  build: {
    target: "es2022",
    cssTarget: ["chrome120", "firefox121", "safari16.4"],
    outDir: `${process.env.WEB_OUT ?? here("../dist")}/console`,
    emptyOutDir: true,
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    reportCompressedSize: false,
  },
});
