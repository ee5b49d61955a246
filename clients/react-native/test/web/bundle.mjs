import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { firstApp } from "../first-app.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
const phone = `${root}test/web/phone.js`;

const standIns = {
  name: "stand-ins",
  setup(b) {
    b.onResolve({ filter: /^(expo-image-|react-native-safe-area-context)/ }, () => ({ path: phone }));
    b.onResolve({ filter: /\/(client|paths|open-file|photo-files)\.ts$/ }, ({ importer }) =>
      importer.startsWith(root) ? { path: phone } : undefined,
    );
    b.onResolve({ filter: /^first-app$/ }, ({ path }) => ({ path, namespace: "manual" }));
    b.onLoad({ filter: /./, namespace: "manual" }, () => ({ contents: firstApp, loader: "tsx", resolveDir: root }));
  },
};

/** Returns the script of page.jsx, on react-native-web and React's development build, which reports mistakes on the console. */
export async function bundle() {
  const { outputFiles } = await build({
    entryPoints: ["test/web/page.jsx"],
    absWorkingDir: root,
    bundle: true,
    write: false,
    format: "esm",
    jsx: "automatic",
    tsconfigRaw: {},
    define: { global: "globalThis" },
    loader: { ".png": "dataurl" },
    plugins: [standIns],
    alias: {
      react: "./node_modules/react",
      "react-native": "react-native-web",
      "@parleychat/client": "../js/src",
      "@parleychat/react": "../react/src",
      "@parleychat/react/package.json": "../react/package.json",
      "@parleychat/react-native": "./src",
    },
  });
  return outputFiles[0].text;
}
