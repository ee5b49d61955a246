// Adds the guide's lines to its React app, and makes an encrypted call in it. It needs clients/react/dist and clients/js/dist. See run.sh.
import assert from "node:assert/strict";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { build, createServer, preview } from "vite";
import { visit } from "../../../clients/react/test/site.mjs";
import { begin, open, write } from "../browser.mjs";
import { call, over, press, startStage, turnEncryptionOn } from "./stage.mjs";

const at = (path) => join(import.meta.dirname, "../../..", path);
const address = { host: "127.0.0.1", port: 5173, strictPort: true };
const origin = "http://127.0.0.1:5173";

/** Copies the example with the built packages, and returns its directory. */
function copyApp() {
  const root = mkdtempSync(join(tmpdir(), "parley-calls-app-"));
  for (const name of ["index.html", "package.json", "src"]) cpSync(at(`examples/react-app/${name}`), join(root, name), { recursive: true });
  for (const [from, to] of Object.entries({ js: "client", react: "react" })) {
    for (const name of ["dist", "package.json"]) {
      cpSync(at(`clients/${from}/${name}`), join(root, "node_modules/@parleychat", to, name), { recursive: true });
    }
  }
  return root;
}

test("the React guide's app needs LiveKit only for calls, and gets them with two lines", async (t) => {
  const root = copyApp();
  const stage = await startStage("--origin", origin);
  t.after(() => stage.stop().finally(() => rmSync(root, { recursive: true })));
  const install = (name) => symlinkSync(at(`clients/react/node_modules/${name}`), join(root, "node_modules", name));
  const { dependencies } = JSON.parse(readFileSync(at("clients/react/package.json"), "utf8"));
  for (const name of ["react", "react-dom", ...Object.keys(dependencies)]) install(name);

  process.env.VITE_PARLEY_URL = `${stage.server.url.replace("http", "ws")}/ws`;
  const token = (request, response) => response.end(JSON.stringify({ token: stage.server.token(request.url.split("=")[1]) }));
  const backend = (server) => void server.middlewares.use("/chat-token", token);
  const plugins = [{ name: "backend", configureServer: backend, configurePreviewServer: backend }];
  const config = { root, configFile: false, logLevel: "error", plugins, server: address, preview: address };
  await build(config);
  const assets = join(root, "dist/assets");
  for (const name of readdirSync(assets)) assert.ok(!/livekit/i.test(readFileSync(join(assets, name), "latin1")), name);

  install("livekit-client");
  const added = [...readFileSync(at("docs/start/react-app.md"), "utf8").matchAll(/^```jsx\n(.*)/gm)].map(([, line]) => line);
  assert.equal(added.length, 2);
  const main = join(root, "src/main.jsx");
  // Encryption is added too, because the app's bundler must find the worker of encrypted calls.
  const source = readFileSync(main, "utf8").replace("token={token}>", `token={token} encryption={encryption()}>\n${added[1]}`);
  writeFileSync(main, `${added[0]}\nimport { encryption } from "@parleychat/client/encryption";\n${source}`);
  await build(config);

  for (const mode of ["build", "dev"]) {
    if (mode === "dev") process.env.NODE_ENV = "development"; // the build has set it
    const site = mode === "dev" ? await (await createServer(config)).listen() : await preview(config);
    try {
      const devices = await Promise.all(["ann", "bob"].map((name) => visit(stage.browser, `${origin}/?user=${name}-${mode}`)));
      const [ann, bob] = devices.map(({ page }) => page);
      await bob.getByText("No conversations yet").waitFor();
      await begin(ann, `bob-${mode}`);
      await write(ann, "Hello");
      await open(bob, `ann-${mode}`);
      await turnEncryptionOn(ann, bob);
      await call(ann, bob);
      await bob.locator(".call-lock").waitFor();
      assert.deepEqual([...devices[0].errors, ...devices[1].errors], []);
      await press(bob, "Show chats");
      await press(bob, "Hang up");
      await over(ann, bob);
    } finally {
      await stage.closePages();
      await site.close();
    }
  }
});
