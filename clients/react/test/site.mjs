// A site on another origin than Parley, which serves apps that are bundled with the built package.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { Device } from "../../../web/test/browser.mjs";
import { startServer } from "../../../web/test/server.mjs";

export const at = (path) => fileURLToPath(new URL(path, import.meta.url));

const compat = at("../../../web/node_modules/preact/compat");
const libraries = {
  "React 19": { react: at("../node_modules/react"), "react-dom": at("../node_modules/react-dom") },
  "React 18": { react: at("react18/node_modules/react"), "react-dom": at("react18/node_modules/react-dom") },
  Preact: {
    react: compat,
    "react-dom": compat,
    "react-dom/client": `${compat}/client.mjs`,
    "react/jsx-runtime": `${compat}/jsx-runtime.mjs`,
  },
};

/** bundle returns the files of an app, with the library's development build, which reports mistakes on the console. */
export async function bundle(entry, library, options = {}) {
  const { outputFiles } = await build({
    entryPoints: { app: entry },
    outdir: "/",
    write: false,
    bundle: true,
    format: "esm",
    jsx: "automatic",
    tsconfigRaw: {},
    alias: {
      ...libraries[library],
      "@parleychat/react": at("../dist"),
      "@parleychat/client": at("../../js/src"),
    },
    ...options,
  });
  return new Map(outputFiles.map((file) => [file.path, file.text]));
}

const types = { js: "text/javascript", css: "text/css", wasm: "application/wasm" };

/** startSite starts Parley and the site. `routes` maps a path to its content or its handler. */
export async function startSite(...flags) {
  const routes = new Map([["/mls.wasm", readFileSync(at("../../../internal/mls/mls.wasm"))]]);
  const http = createServer((request, response) => {
    const [path] = request.url.split("?");
    const found = routes.get(path);
    if (typeof found === "function") return found(request, response);
    response.writeHead(found ? 200 : 404, { "Content-Type": types[path.split(".").pop()] ?? "text/html; charset=utf-8" }).end(found);
  });
  await new Promise((listening) => http.listen(0, "127.0.0.1", listening));
  const url = `http://127.0.0.1:${http.address().port}`;
  const parley = await startServer(["serve", "--dev", "--origin", url, ...flags]);
  return {
    url,
    routes,
    parley,
    socket: `${parley.url.replace("http", "ws")}/ws`,
    async stop() {
      http.close().closeAllConnections();
      await parley.stop();
    },
  };
}

/** visit opens an address in a new browser profile. */
export async function visit(browser, url, options = {}) {
  const context = await browser.newContext({
    viewport: { width: 1280, height: 800 },
    locale: "en-GB",
    reducedMotion: "reduce",
    ...options,
  });
  const device = new Device(context, { url: new URL(url).origin });
  device.page = await device.tab(url.slice(device.server.url.length + 1));
  return device;
}
