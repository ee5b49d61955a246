// A push service on loopback, and a browser whose subscriptions point at it.
import { createECDH, randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { decrypt } from "http_ece";
import { chromium } from "playwright-core";
import { Device, flags } from "./browser.mjs";
import { late, until } from "./wait.mjs";

/** startReceiver starts a push service for one subscription. It decrypts with http_ece, which shares no code with the server. */
export async function startReceiver() {
  const privateKey = createECDH("prime256v1");
  const [p256dh, auth] = [privateKey.generateKeys(), randomBytes(16)];
  const bodies = [];
  const server = createServer(async (request, response) => {
    bodies.push(await buffer(request));
    response.writeHead(201).end();
  });
  await new Promise((done) => {
    server.listen(0, "127.0.0.1", done);
  });
  const payloads = () => bodies.map((body) => decrypt(body, { version: "aes128gcm", privateKey, authSecret: auth }).toString());
  return {
    subscription: { endpoint: `http://127.0.0.1:${server.address().port}/push`, p256dh: [...p256dh], auth: [...auth] },
    /** Waits for a payload whose content matches, and returns its text. */
    async payload(matches) {
      const wanted = (text) => matches(JSON.parse(text));
      return (await until("a push", payloads, (all) => all.some(wanted))).find(wanted);
    },
    close() {
      server.closeAllConnections();
      server.close();
    },
  };
}

/** Runs in each page, so that Chromium never asks a real push service. */
function replacePushManager({ endpoint, ...keys }) {
  const current = () => {
    const key = JSON.parse(localStorage.getItem("test.subscription"));
    return (
      key && {
        endpoint,
        options: { applicationServerKey: new Uint8Array(key).buffer },
        getKey: (name) => new Uint8Array(keys[name]).buffer,
        unsubscribe: async () => localStorage.removeItem("test.subscription"),
      }
    );
  };
  if (!globalThis.PushManager) return; // about:blank
  PushManager.prototype.getSubscription = async () => current();
  PushManager.prototype.subscribe = async ({ applicationServerKey }) => {
    localStorage.setItem("test.subscription", JSON.stringify([...applicationServerKey]));
    return current();
  };
}

/**
 * Runs in each page and in the worker. Without a desktop's notification center, Chromium removes an ordinary notification
 * after 25 seconds. This makes all of them stay, and marks the ordinary ones by their language.
 */
function keepNotifications() {
  const prototype = globalThis.ServiceWorkerRegistration?.prototype;
  if (!prototype || globalThis.keepsNotifications) return;
  globalThis.keepsNotifications = true;
  const show = prototype.showNotification;
  prototype.showNotification = function (title, options) {
    return show.call(this, title, options.requireInteraction ? options : { ...options, requireInteraction: true, lang: "en-x-ordinary" });
  };
}

/** Installed is a full Chromium with a profile on disk. The headless shell has no notifications, and
 * an incognito context cannot install apps. */
export class Installed extends Device {
  static async open(server, receiver, options = {}) {
    const profile = mkdtempSync(join(tmpdir(), "parley-web-profile-"));
    const context = await chromium.launchPersistentContext(profile, {
      executablePath: process.env.CHROMIUM_FULL ?? "/usr/bin/chromium",
      args: [...flags, "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
      viewport: { width: 1280, height: 800 },
      locale: "en-GB",
      reducedMotion: "reduce",
      ...options,
    });
    context.setDefaultTimeout(late);
    await context.addInitScript(replacePushManager, receiver.subscription);
    await context.addInitScript(keepNotifications);
    const d = Object.assign(new Installed(context, server), { profile, versions: new Map() });
    // A page of the same origin that is not the messenger.
    d.observer = context.pages()[0];
    await d.observer.goto(`${server.url}/healthz`);
    d.session = await context.newCDPSession(d.observer);
    d.session.on("ServiceWorker.workerVersionUpdated", ({ versions }) => versions.forEach((v) => d.versions.set(v.versionId, v)));
    await d.session.send("ServiceWorker.enable");
    d.page = await d.tab();
    return d;
  }

  /** Waits for the active service worker, in a running status if one is given. */
  worker(status) {
    return until(
      "the service worker",
      () => [...this.versions.values()].find((v) => v.status === "activated"),
      (v) => v && (!status || v.runningStatus === status),
    );
  }

  /** Runs a function in the service worker. */
  async inWorker(run) {
    await this.session.send("ServiceWorker.startWorker", { scopeURL: `${this.server.url}/` });
    await this.worker("running");
    return (await until("the worker", () => this.context.serviceWorkers().at(-1), Boolean)).evaluate(run);
  }

  async stopWorker() {
    await this.session.send("ServiceWorker.stopAllWorkers");
    await this.worker("stopped");
  }

  /** Hands a payload to the service worker as the browser's push client would. */
  async deliver(data) {
    const { registrationId, runningStatus } = await this.worker();
    if (runningStatus === "running") await this.inWorker(keepNotifications); // otherwise the push must wake it
    await this.session.send("ServiceWorker.deliverPushMessage", { origin: this.server.url, registrationId, data });
  }

  /** Waits until exactly these notifications are shown, each as "title: body". */
  shows(...expected) {
    // Chromium forgets a notification that is listed while it is being shown, hence the worker's lock.
    const list = () =>
      this.observer.evaluate(() =>
        navigator.locks.request(`parley-tray ${location.origin}/`, async () => {
          const all = await (await navigator.serviceWorker.getRegistration()).getNotifications();
          return all.map((n) => `${n.title}: ${n.body}`).sort();
        }),
      );
    return until(
      `the notifications ${JSON.stringify(expected)}`,
      list,
      (all) => JSON.stringify(all) === JSON.stringify(expected.toSorted()),
    );
  }

  subscribed() {
    return this.observer.evaluate(() => localStorage.getItem("test.subscription") !== null);
  }

  async close() {
    await super.close();
    rmSync(this.profile, { recursive: true, force: true, maxRetries: 5 });
  }
}
