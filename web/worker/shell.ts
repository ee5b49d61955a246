// The offline copy of the app shell: the page and the files of its bundle, and nothing else.

declare const self: ServiceWorkerGlobalScope;
/** The files that the page always needs, those that only encryption needs, and a digest of all.
 * bundle-worker.ts defines them. */
declare const ASSETS: readonly string[];
declare const ENCRYPTION: readonly string[];
/** The code of an OpenID Connect login. It is among ENCRYPTION, like the other code that is loaded on demand. */
declare const OIDC: readonly string[];
/** The translations, each named after its language. */
declare const CATALOGS: readonly string[];
declare const VERSION: string;

/** How long a navigation waits for the server before the stored page is used, in milliseconds. */
const networkWait = 3_000;

/** The file of --brand-logo. */
const logo = /assets\/logo-[0-9a-f]{16}\.\w+/;

const { scope } = self.registration;
const prefix = `parley-shell ${scope} `;
const cacheName = prefix + VERSION;
const assets = new Set([...ASSETS, ...ENCRYPTION, ...CATALOGS].map((name) => scope + name));

/** Stores this version's files, or fails if the server has another version by now. */
export async function storeShell(): Promise<void> {
  await (await caches.open(cacheName)).addAll(ASSETS.map((name) => scope + name));
  if (await encryptionUsed()) await storeEncryption();
  if (!(await storePage(await fetch(scope, { cache: "no-cache" }))))
    throw new Error("the server's page does not match this service worker");
}

/** Stores the code and the module of encryption for the page. The worker never runs them. */
export const storeEncryption = (): Promise<void> => storeMissing(ENCRYPTION);

/** Stores the photo viewer, which is too large for the first load. */
export const storeViewer = (): Promise<void> => storeMissing(ENCRYPTION.filter((name) => name.startsWith("assets/Viewer-")));

async function storeMissing(names: readonly string[]): Promise<void> {
  const cache = await caches.open(cacheName);
  const urls = names.map((name) => scope + name);
  if (!(await Promise.all(urls.map(stored))).every(Boolean)) await cache.addAll(urls);
}

/** Reports whether any stored version includes the module. */
async function encryptionUsed(): Promise<boolean> {
  for (const name of await caches.keys()) {
    if (name.startsWith(prefix) && (await (await caches.open(name)).keys()).some(({ url }) => url.endsWith(".wasm"))) return true;
  }
  return false;
}

/** Stores the page if it belongs to this version: a newer one needs files that are not stored. */
async function storePage(response: Response): Promise<boolean> {
  const html = await response.text();
  // The page does not name the chunks that load on demand, but the hash of its script covers them.
  if (!response.ok || !ASSETS.every((name) => !name.startsWith("assets/index-") || html.includes(name))) return false;
  const before = await (await stored(scope))?.text();
  if (before && before !== html) await (await caches.open(cacheName)).add(`${scope}manifest.webmanifest`); // the branding may have changed
  // A new response does not record the URL, whose query may be private.
  await (await caches.open(cacheName)).put(scope, new Response(html, { headers: response.headers }));
  await storeMissing(CATALOGS.filter((name) => name.startsWith(`assets/${navigator.language.split("-")[0]}-`)));
  await storeMissing([...(logo.exec(html) ?? []), ...(html.includes("clientId") ? OIDC : [])]);
  return true;
}

/** Deletes the files of other versions. */
export async function deleteOldShells(): Promise<void> {
  for (const name of await caches.keys()) if (name.startsWith(prefix) && name !== cacheName) await caches.delete(name);
}

/** Reports whether a URL is the messenger's page. A proxy may serve other pages in the same scope. */
export const isPage = (url: string): boolean => [scope, `${scope}index.html`].includes(url.replace(/[?#].*/, ""));

/** Answers requests for the shell, and leaves all others to the browser. */
export function respond(event: FetchEvent): void {
  const { request } = event;
  if (request.method !== "GET") return;
  const { url } = request;
  if (request.mode === "navigate" && isPage(url)) event.respondWith(page(event));
  else if (assets.has(url) || logo.test(url)) event.respondWith(stored(url).then((response) => response ?? fetch(request)));
}

const stored = (url: string): Promise<Response | undefined> => caches.match(url, { cacheName, ignoreVary: true }).catch(() => undefined);

/** The server's page comes first, so that a new release or a changed --login takes effect at once. */
async function page(event: FetchEvent): Promise<Response> {
  const network = fetch(event.request);
  event.waitUntil(network.then((response) => storePage(response.clone())).catch(() => undefined));
  const response = await Promise.race([
    network.catch(() => undefined),
    new Promise<undefined>((resolve) => setTimeout(resolve, networkWait)),
  ]);
  if (response && response.status < 500) return response;
  return (await stored(scope)) ?? network;
}
