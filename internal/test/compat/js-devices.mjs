// Devices with the JavaScript SDK of a checkout, for record-data.mjs and resume-devices.mjs. Each has
// `run(f, ...args)`, which calls f(client, ...args) where the device lives, and `close()`.
import { on, once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const patience = 180_000 * Number(process.env.PARLEY_TIMEOUT_FACTOR || 1);

/** A WebSocket class that never connects. */
class Offline {
  constructor() {
    throw new Error("offline");
  }
}

/** Polls until `done` returns true. */
export async function until(what, done) {
  for (const end = performance.now() + patience; !(await done()); await sleep(50)) {
    if (performance.now() > end) throw new Error(`timed out waiting for ${what}`);
  }
}

/** Waits for a conversation with this title or peer, and returns its ID. */
export async function idOf(device, name) {
  const find = () => device.run((c, name) => c.conversations().find((v) => v.title === name || v.peer?.user === name)?.id, name);
  await until(`the conversation ${name}`, find);
  return find();
}

/** Sends a text, and waits for its acknowledgement. */
export async function say(device, id, text) {
  await until("the conversation", () => device.run((c, id) => c.conversation(id) !== undefined, id));
  await device.run(async (c, id, text) => void (await c.send(id, text)), id, text);
  await sees(device, id, [text]);
}

/** Waits until the device can read all the texts, and returns the conversation's readable texts. */
export async function sees(device, id, texts) {
  const read = async (c, id) => (c.conversation(id) ? (await c.history(id, { after: 0 })).items.flatMap((item) => item.text ?? []) : []);
  let shown;
  await until(`${device.user} to read ${texts.join(", ")}`, async () => {
    shown = await device.run(read, id);
    return texts.every((text) => shown.includes(text));
  });
  return shown;
}

/** Builds the SDK into dir/sdk. The devices keep their stores in dir/devices. */
export async function devices(checkout, dir, url) {
  const require = createRequire(join(checkout, "clients/js/package.json"));
  const sdk = join(dir, "sdk");
  const entries = ["index", "encryption", "encryption-node", "sqlite-node", "host/index", "host/node"];
  await require("esbuild").build({
    entryPoints: entries.map((name) => join(checkout, `clients/js/src/${name}.ts`)),
    outdir: sdk,
    external: ["node:*"],
    splitting: true,
    bundle: true,
    format: "esm",
    platform: "neutral",
    target: "es2022",
  });
  writeFileSync(join(sdk, "package.json"), '{"type": "module"}');
  copyFileSync(join(checkout, "internal/mls/mls.wasm"), join(sdk, "mls.wasm"));
  mkdirSync(join(dir, "devices"), { recursive: true });
  const { host } = new URL(url);

  async function tokenOf(user) {
    const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ user }) };
    return (await (await fetch(`${url}/v1/dev/token`, request)).json()).token;
  }

  const modules = await Promise.all(entries.map((name) => import(pathToFileURL(join(sdk, `${name}.js`)))));
  const { Client, encryption, FileEncryptionStore, nodeStore, nodeHost, openClient } = Object.assign({}, ...modules);

  async function connect(user, options) {
    const token = await tokenOf(user);
    return Client.open({ url: `ws://${host}/ws`, token: () => token, webSocket: require("ws"), ...options });
  }

  async function node(user, directory = "devices") {
    const c = await connect(user, { encryption: encryption({ store: new FileEncryptionStore(join(dir, directory, user)) }) });
    return { user, run: (f, ...args) => f(c, ...args), close: () => c.close() };
  }

  /** The stores of Node.js, which are also those of the phone SDKs. The device starts offline. */
  async function sqlite(user) {
    let c;
    async function open(online) {
      await c?.close();
      // With another installation, the unpacked store would count as a copy.
      const options = { installation: "fixture" };
      const store = nodeStore(join(dir, "devices", user), options);
      c = await connect(user, { store, encryption: encryption(), ...(online ? {} : { webSocket: Offline }) });
    }
    await open(false);
    return { user, open, run: (f, ...args) => f(c, ...args), close: () => c.close() };
  }

  /** The core of the phone SDKs, which also keeps queued and downloaded files on disk. The device starts offline. */
  async function phone(user) {
    const token = await tokenOf(user);
    const options = { url: `ws://${host}/ws`, token: () => token, directory: join(dir, "devices", user), installation: "fixture" };
    let c;
    async function open(online) {
      await c?.close();
      c = await openClient(nodeHost({ wasm: join(sdk, "mls.wasm"), webSocket: online ? require("ws") : Offline }), options);
    }
    await open(false);
    return { user, isPhone: true, open, run: (f, ...args) => f(c, ...args), close: () => c.close() };
  }

  /** The browser's IndexedDB is kept as Playwright's dump of it, with HOST for the server's address. It starts offline. */
  async function browser(user) {
    const dump = join(dir, "devices", `${user}.json`);
    const chromium = await require("playwright-core").chromium.launch({
      executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
      args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking", "--disable-features=LocalNetworkAccessChecks"],
      timeout: patience,
    });
    const storageState = existsSync(dump) ? JSON.parse(readFileSync(dump, "utf8").replaceAll("{HOST}", host)) : undefined;
    const context = await chromium.newContext({ storageState });
    context.setDefaultTimeout(patience);
    await context.route("**/sdk/*", (route) => {
      const name = route.request().url().split("/").at(-1);
      return route.fulfill(name === "page" ? { contentType: "text/html", body: "" } : { path: join(sdk, name) });
    });
    const page = await context.newPage();
    await page.goto(`${url}/sdk/page`);
    const open = async (online) =>
      page.evaluate(`(async () => {
      const [{ Client }, { encryption }] = [await import("/sdk/index.js"), await import("/sdk/encryption.js")];
      await globalThis.c?.close();
      const webSocket = ${online ? "WebSocket" : Offline};
      globalThis.c = await Client.open({ token: () => "${await tokenOf(user)}", webSocket, encryption: encryption() });
    })()`);
    await open(false);
    return {
      user,
      open,
      run: (f, ...args) => page.evaluate(`(${f})(c, ...${JSON.stringify(args)})`),
      async close() {
        await page.evaluate("c.close()");
        writeFileSync(dump, JSON.stringify(await context.storageState({ indexedDB: true })).replaceAll(host, "{HOST}"));
        await chromium.close();
      },
    };
  }

  /** Sends one request of the WebSocket protocol without the SDK, and returns the response. */
  async function request(user, device, body, token) {
    token ??= await tokenOf(user);
    const socket = new (require("ws"))(`ws://${host}/ws?device=${device}`, ["parley.v1.json", `parley.token.${token}`]);
    await once(socket, "open");
    socket.send(`${JSON.stringify({ id: 1, ...body })}\n`);
    for await (const [frame] of on(socket, "message", { signal: AbortSignal.timeout(patience) })) {
      const lines = String(frame).trim().split("\n");
      const response = lines.map((line) => JSON.parse(line)).find((item) => item.replyTo === 1);
      if (!response) continue;
      socket.close();
      if (response.error) throw new Error(`${JSON.stringify(body)}: ${JSON.stringify(response)}`);
      return response;
    }
  }

  const hasKeys = (device) =>
    until(`the keys of ${device.user}`, () => device.run(async (c) => (await c.encryption.account()).state === "linked"));

  return { node, sqlite, phone, browser, request, hasKeys };
}
