// The offline copy of the app: what it holds, new releases, a path prefix, and --login.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { Device, installed, launch, longOnly, online } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { late, until } from "./wait.mjs";

const networkWait = 3_000; // as in worker/shell.ts

let server, browser, front;
let release = ""; // what the proxy adds to the script's name and the worker's version
let down = false;
let loggedIn = true;

/** Is the app's login endpoint, and a proxy that serves the messenger under /chat/. */
async function answer(request, response) {
  if (request.url === "/token") {
    const headers = { "Access-Control-Allow-Origin": server.url, "Access-Control-Allow-Credentials": "true" };
    if (down) return request.socket.destroy();
    return response.writeHead(loggedIn ? 200 : 401, headers).end(JSON.stringify(loggedIn ? { token: server.token("zoë") } : {}));
  }
  if (down || !request.url.startsWith("/chat/")) return response.writeHead(down ? 502 : 404).end();
  const upstream = await fetch(server.url + request.url.slice("/chat".length).replace(`${release}.js`, ".js"));
  let body = Buffer.from(await upstream.arrayBuffer());
  if (/^\/chat\/(\?.*|sw\.js)?$/.test(request.url)) {
    body = body
      .toString()
      .replace(/(index-[\w-]+)\.js/g, `$1${release}.js`)
      .replace(/\b[0-9a-f]{16}\b/, `$&${release}`);
  }
  response.writeHead(upstream.status, { "Content-Type": upstream.headers.get("content-type"), "Cache-Control": "no-store" }).end(body);
}

before(async () => {
  front = createServer((request, response) => answer(request, response).catch(() => response.destroy()));
  await new Promise((done) => {
    front.listen(0, "127.0.0.1", done);
  });
  front.url = `http://127.0.0.1:${front.address().port}`;
  server = await startServer(["serve", "--dev", "--login", `${front.url}/token`]);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
  front?.closeAllConnections();
  front?.close();
});

/** The paths in all caches. */
const cached = (page) =>
  page.evaluate(async () => {
    const all = await Promise.all((await caches.keys()).map(async (name) => (await caches.open(name)).keys()));
    return all.flat().map((request) => request.url.slice(location.origin.length));
  });

test("under a path prefix, a new release replaces the stored one", async () => {
  loggedIn = false; // the login page stays on screen
  const d = await Device.open(browser, { url: `${front.url}/chat` });
  const { page } = d;
  await installed(page);
  release = "-next";
  const script = () => page.locator("script").getAttribute("src");
  // The worker serves the stored page if the server takes longer than networkWait, so only a faster load must be the new one.
  await until(
    "a load that did not time out",
    async () => {
      const began = performance.now();
      await page.reload();
      return performance.now() - began < networkWait || /-next\.js$/.test(await script());
    },
    Boolean,
  );
  assert.match(await script(), /-next\.js$/);
  await page.evaluate(async () => {
    await (await navigator.serviceWorker.ready).update();
  });
  await until(
    "only the new release is stored",
    async () =>
      (await cached(page))
        .filter((path) => /(\/index-.*\.js|\/)$/.test(path))
        .sort()
        .join(" "),
    (paths) => /^\/chat\/ \/chat\/assets\/[\w-]+-next\.js$/.test(paths),
  );
  for (const chunk of [/AttachDialog-/, /own-dialogs-/]) assert.match((await cached(page)).join(), chunk);
  down = true;
  await page.reload();
  await page.getByRole("heading", { name: "Parley" }).waitFor();
  assert.match(await script(), /-next\.js$/);
  await d.close();
});

test("once the files of encryption are stored, a new release stores them too", longOnly, async () => {
  [release, down] = ["", false];
  const d = await Device.open(browser, { url: `${front.url}/chat` });
  const { page } = d;
  const code = async () =>
    (await cached(page))
      .filter((path) => /\.(js|wasm)$/.test(path))
      .sort()
      .join(" ");
  await page.evaluate(async () => (await navigator.serviceWorker.ready).active.postMessage("encryption"));
  const first = await until("they are stored", code, (paths) => paths.includes(".wasm"));
  assert.match(first, /\/encryption-/);
  release = "-next";
  await page.evaluate(async () => {
    await (await navigator.serviceWorker.ready).update();
  });
  await until("only the new release is stored", code, (paths) => paths === first.replace(/(index-[\w-]+)\.js/, "$1-next.js"));
  await d.close();
});

test("with --login, the last user's chats open offline until their token expires or their login has ended", async () => {
  loggedIn = true;
  down = false;
  const d = await Device.open(browser, server);
  const { page } = d;
  const chats = page.getByRole("heading", { name: "Chats" });
  // The page treats a server that takes 3 seconds to respond as unreachable. Here only a failed request may count.
  await d.context.addInitScript((ms) => {
    AbortSignal.timeout = AbortSignal.timeout.bind(AbortSignal, ms);
  }, late);
  await installed(page);
  await page.goto(`${server.url}/?private=1`);
  await chats.waitFor();
  await online(page);
  assert.deepEqual(
    (await cached(page)).filter((path) => !/^\/(assets\/.*|icons\/.*|manifest\.webmanifest)$/.test(path)),
    ["/"],
  );

  const reload = async (shown) => {
    await page.reload();
    await shown.waitFor();
  };
  const locked = page.getByText("Can’t reach your app’s login service.");
  down = true;
  await reload(locked); // the login fails, but the browser is not offline
  await d.context.setOffline(true);
  await reload(chats);
  await page.clock.setSystemTime(Date.now() + 2 * 3_600_000); // the token lasts an hour
  await reload(locked);
  await page.clock.setSystemTime(Date.now());
  await reload(chats);
  down = false;
  await d.context.setOffline(false);
  loggedIn = false;
  await reload(page.getByText("Log in to your app first."));
  down = true;
  await server.kill();
  await reload(locked);
  await d.close();
});
