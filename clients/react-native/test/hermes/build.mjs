// Bundles main.js and the packages' sources, and rewrites the syntax that Hermes 0.12 lacks.
// React Native's Babel preset would take a minute for that, so only ../metro.mjs uses it.
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { transform } from "@swc/core";
import { build } from "esbuild";
import rewritePattern from "regexpu-core";
import { portableAge } from "../../../js/portable.mjs";
import { patience } from "../../../js/scenario/wait.mjs";
import { buildPipe } from "../../../mls/test/pipe.mjs";
import { bundle } from "./vm.mjs";

process.chdir(fileURLToPath(new URL("../..", import.meta.url)));

const expo = "test/hermes/phone/expo.js";
const modules = {
  "@parleychat/client": "../js/src/index.ts",
  "@parleychat/client/host": "../js/src/host/index.ts",
  "@parleychat/client/markdown": "../js/src/markdown.ts",
  "@parleychat/client/text": "../js/src/text.ts",
  "@parleychat/react/internal": "../react/src/internal.ts",
  "@parleychat/react/package.json": "../react/package.json",
  "@parleychat/react-native/components": "src/components.ts",
  "@parleychat/react/hooks": "../react/src/hooks.ts",
  "@parleychat/react-native": "src/index.ts",
  "@parleychat/react-native/push": "src/push.ts",
  "@openspacelabs/react-native-zoomable-view": "test/hermes/phone/images.js",
  "expo-image-manipulator": "test/hermes/phone/images.js",
  "expo-image-picker": "test/hermes/phone/images.js",
  react: "node_modules/react/index.js",
  "react/jsx-runtime": "node_modules/react/jsx-runtime.js",
  "react-native": "test/hermes/phone/react-native.js",
  expo: expo,
  "expo/fetch": expo,
  "expo-modules-core": expo,
};
const unused = /^(expo\/devtools|expo-(application|asset|constants)|abort-controller\/polyfill)$/;

const resolver = {
  name: "resolver",
  setup(b) {
    b.onResolve({ filter: /^[^.]/ }, ({ path }) =>
      modules[path] ? { path: resolve(modules[path]) } : unused.test(path) ? { path, namespace: "unused" } : undefined,
    );
    b.onLoad({ filter: /./, namespace: "unused" }, () => ({ contents: "module.exports = {};" }));
  },
};

const {
  outputFiles: [{ text }],
} = await build({
  entryPoints: ["test/hermes/main.js"],
  absWorkingDir: process.cwd(),
  bundle: true,
  write: false,
  target: "es2022",
  supported: { "class-static-blocks": false, "for-await": false, "async-generator": false },
  jsx: "automatic",
  tsconfigRaw: {},
  loader: { ".js": "jsx" },
  resolveExtensions: [".native.ts", ".native.js", ".ts", ".tsx", ".js"],
  define: { "process.env.NODE_ENV": '"production"', "process.env.PATIENCE_MS": String(patience) },
  plugins: [resolver, portableAge],
  logLevel: "error",
});

// Expands Unicode properties, such as \p{L}, in regular expressions, and in strings, where each backslash is doubled.
const expanded = text.replace(/((?<!\\)\\\\|\\)([pP]\{[\w=]+\})/g, (_, backslash, property, at) => {
  const set = rewritePattern(`\\${property}`, "u", { unicodePropertyEscapes: "transform" }).replaceAll("\\", backslash);
  const insideClass = /\[[^\]]*$/.test(text.slice(text.lastIndexOf("\n", at), at));
  return insideClass ? set.slice(1, -1) : set;
});
const include = ["classes", "block-scoping", "class-properties", "private-methods", "async-to-generator"].map(
  (name) => `transform-${name}`,
);
const { code } = await transform(expanded, { swcrc: false, isModule: false, env: { targets: { chrome: "120" }, include } });
mkdirSync(dirname(bundle), { recursive: true });
writeFileSync(`${bundle}.${process.pid}`, code);
renameSync(`${bundle}.${process.pid}`, bundle);

buildPipe(); // so that no test waits for the C compiler
