import { Tray } from "./tray.ts";

/** The service worker's tray, once the worker is active. It is null if there is no worker: without
 * HTTPS, with storage blocked, or in Vite's development server. */
export const workerTray: Promise<Tray | null> = register().catch(() => null);

/** Has the service worker store the files of encryption, so that the app still opens offline. */
export const cacheEncryption = (): Promise<void> => cache("encryption");

// The page fetches the viewer with the first photo. The worker does not see the requests of a first visit.
new PerformanceObserver((list) => {
  if (list.getEntries().some(({ name }) => name.includes("assets/Viewer-"))) void cache("viewer");
}).observe({ type: "resource" });

async function cache(part: "encryption" | "viewer"): Promise<void> {
  if (!(await workerTray)) return;
  const r = await navigator.serviceWorker.getRegistration();
  for (const worker of [r?.installing, r?.waiting, r?.active]) worker?.postMessage(part);
}

async function register(): Promise<Tray | null> {
  if (!import.meta.env.PROD) return null;
  const registration = await navigator.serviceWorker.register("sw.js");
  // navigator.serviceWorker.ready would wait forever after a failed installation.
  while (!registration.active) {
    const worker = registration.installing ?? registration.waiting;
    if (!worker || worker.state === "redundant") return null;
    await new Promise((resolve) => worker.addEventListener("statechange", resolve, { once: true }));
  }
  return new Tray(registration);
}
