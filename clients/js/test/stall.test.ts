// File transfers through a frozen server and over a slow link, in simulated time.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { download } from "../src/download.js";
import { webHttp } from "../src/encryption/http.js";
import type { ServerAddress } from "../src/host/addresses.js";
import { Disk } from "../src/host/disk.js";
import type { HostFiles, Transfer } from "../src/host/host.js";
import { put } from "../src/media.js";
import { fakeClock } from "./fake-clock.js";

const url = "http://parley.test/file";
/** One attempt at a transfer. It calls `moved` for each part. */
type Attempt = (signal: AbortSignal | null | undefined, moved: () => void) => Promise<void>;

function diskWith(attempt: Attempt): Disk {
  const move = ({ signal, progress }: Transfer) => attempt(signal, () => progress(1, 1));
  const files: Partial<HostFiles> = {
    upload: (_url, _path, _type, transfer) => move(transfer).then(() => 201),
    download: (_url, _path, transfer) => move(transfer).then(() => ({ status: 200, type: "" })),
  };
  return new Disk(files as HostFiles, { resolve: () => url } as unknown as ServerAddress, { directory: "", cacheDirectory: "" });
}

function serveDownloads(t: TestContext, attempt: Attempt): void {
  t.mock.method(globalThis, "fetch", (_: string, { signal }: RequestInit) => {
    const start = (c: ReadableStreamDefaultController) => attempt(signal, () => c.enqueue(new Uint8Array(1))).then(() => c.close());
    return Promise.resolve(new Response(new ReadableStream({ start })));
  });
}

const transfers: Record<string, (t: TestContext, attempt: Attempt, signal: AbortSignal, size: number) => Promise<unknown>> = {
  "a browser's upload"(t, attempt, signal) {
    class XMLHttpRequest extends AbortController {
      status = 201;
      upload!: { onprogress?: (e: object) => void };
      onload!: () => void;
      onabort!: () => void;
      open = () => (this.upload = {});
      setRequestHeader = () => {};
      send = () => attempt(this.signal, () => this.upload.onprogress?.({ loaded: 1 })).then(this.onload, this.onabort);
    }
    Object.assign(globalThis, { XMLHttpRequest });
    t.after(() => Reflect.deleteProperty(globalThis, "XMLHttpRequest"));
    return put(url, new Blob(["x"]), "text/plain", { signal });
  },
  "Node's upload"(t, attempt, signal, size) {
    t.mock.method(globalThis, "fetch", (_: string, o: RequestInit) => attempt(o.signal, () => {}).then(() => ({ status: 201 })));
    return put(url, new Blob([new Uint8Array(size)]), "text/plain", { signal });
  },
  "a download"(t, attempt, signal) {
    serveDownloads(t, attempt);
    return download(url, signal);
  },
  "a download of the encryption layer"(t, attempt, signal) {
    serveDownloads(t, attempt);
    return webHttp("ws://parley.test/ws").get(url, 100, signal);
  },
  "a phone's upload": (_, attempt, signal) => diskWith(attempt).upload(url, "file", "text/plain", { signal }),
  "a phone's download": (_, attempt, signal) => diskWith(attempt).download(url, "file", 100, { signal }),
};

// Each attempt lists the seconds before each of its parts.
const cases = [
  { name: "is restarted if the server is frozen", attempts: [[Infinity], [1]], within: 15 },
  { name: "is restarted if the server freezes midway", attempts: [[1, Infinity], [1]], within: 15 },
  { name: "continues on a slow link with large buffers", attempts: [[5, 10, 20, 30]], within: 66, size: 400_000 },
  { name: "is restarted only once for an overloaded server", attempts: [[60], [60]], within: 75 },
  { name: "is not restarted after an abort", attempts: [[Infinity]], within: 2, aborts: true },
];
for (const [what, transfer] of Object.entries(transfers)) {
  for (const { name, attempts, within, size = 1, aborts } of cases) {
    test(`${what} ${name}`, async (t) => {
      const [clock, app] = [fakeClock(t), new AbortController()];
      let count = 0;
      const attempt: Attempt = async (signal, moved) => {
        for (const seconds of attempts[count++]!) {
          await new Promise((resolve, reject) => {
            if (seconds < Infinity) setTimeout(resolve, seconds * 1_000);
            signal?.addEventListener("abort", () => reject(new Error("aborted")));
          });
          moved();
        }
      };
      if (aborts) setTimeout(() => app.abort(), 1_000);
      const done = transfer(t, attempt, app.signal, size);
      await clock.within(within * 1_000, aborts ? assert.rejects(done) : done);
      assert.equal(count, attempts.length);
    });
  }
}

test("an upload that the server still waits for fails with a temporary error", async (t) => {
  t.mock.method(globalThis, "fetch", () => Promise.resolve({ status: 409 }));
  await assert.rejects(put(url, new Blob(["x"]), "text/plain", {}), { code: "overloaded" });
});
