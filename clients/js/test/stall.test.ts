// File transfers through a frozen server and over a slow link, in simulated time.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { download } from "../src/download.js";
import { webHttp } from "../src/encryption/http.js";
import { ServerAddress } from "../src/host/addresses.js";
import { Disk } from "../src/host/disk.js";
import type { HostFiles, Transfer } from "../src/host/host.js";
import { prefixOf } from "../src/prefix.js";
import { uploadBlob } from "../src/upload-blob.js";
import { fakeClock } from "./fake-clock.js";

const url = "http://parley.test/file";
/** One attempt at a transfer. It calls `moved` for each part. */
type Attempt = (signal: AbortSignal | null | undefined, moved: () => void) => Promise<void>;

const socket = "ws://parley.test/ws";
const ticket = { media: "", url };
/** What a server without resumable uploads answers to HEAD. */
const onlyPut = { status: 405, type: "application/problem+json", offset: "" };

const put = (file: Blob, signal: AbortSignal) => uploadBlob(file, { signal }, { url: socket, ticket: async () => ticket });

function diskWith(attempt: Attempt, size = 1): Disk {
  const move = ({ signal, progress }: Transfer) => attempt(signal, () => progress(size, size));
  const files: Partial<HostFiles> = {
    upload: (_url, _path, _type, transfer) => move(transfer).then(() => 201),
    download: (_url, _path, transfer) => move(transfer).then(() => ({ status: 200, type: "" })),
    request: async () => onlyPut,
    size: async () => 0,
  };
  return new Disk(files as HostFiles, new ServerAddress(socket), { directory: "", cacheDirectory: "" });
}

function serveDownloads(t: TestContext, attempt: Attempt): void {
  t.mock.method(globalThis, "fetch", (_: string, { signal }: RequestInit) => {
    const start = (c: ReadableStreamDefaultController) => attempt(signal, () => c.enqueue(new Uint8Array(1))).then(() => c.close());
    return Promise.resolve(new Response(new ReadableStream({ start })));
  });
}

const transfers: Record<string, (t: TestContext, attempt: Attempt, signal: AbortSignal, size: number) => Promise<unknown>> = {
  "a browser's upload"(t, attempt, signal, size) {
    class XMLHttpRequest extends AbortController {
      status = 201;
      upload!: { onprogress?: (e: object) => void };
      onload!: () => void;
      onabort!: () => void;
      open = (method: string) => ([this.upload, this.status] = [{}, method === "HEAD" ? 405 : 201]);
      getAllResponseHeaders = () => "";
      setRequestHeader = () => {};
      send = (body: Blob | null) =>
        body ? attempt(this.signal, () => this.upload.onprogress?.({ loaded: size })).then(this.onload, this.onabort) : this.onload();
    }
    Object.assign(globalThis, { XMLHttpRequest });
    t.after(() => Reflect.deleteProperty(globalThis, "XMLHttpRequest"));
    return put(new Blob([new Uint8Array(size)]), signal);
  },
  "Node's upload"(t, attempt, signal, size) {
    t.mock.method(globalThis, "fetch", async (_: string, o: RequestInit) => {
      if (o.body) await attempt(o.signal, () => {});
      return new Response(null, { status: o.body ? 201 : 405 });
    });
    return put(new Blob([new Uint8Array(size)]), signal);
  },
  "a download"(t, attempt, signal) {
    serveDownloads(t, attempt);
    return download(url, signal);
  },
  "a download of the encryption layer"(t, attempt, signal) {
    serveDownloads(t, attempt);
    return webHttp(socket).get(url, 100, signal);
  },
  "a phone's upload": (_, attempt, signal, size) =>
    diskWith(attempt, size).upload(async () => ({ ticket, path: "file", size, type: "" }), { signal }),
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

for (const what of ["a browser's upload", "Node's upload", "a phone's upload"]) {
  test(`${what} of 400 kB at 50 kbit/s is not ended, although buffers take it all at once`, async (t) => {
    const clock = fakeClock(t);
    let count = 0;
    const attempt: Attempt = (signal, moved) =>
      new Promise((resolve, reject) => {
        count++;
        moved();
        setTimeout(resolve, 66_000);
        signal?.addEventListener("abort", () => reject(new Error("aborted")));
      });
    await clock.within(200_000, transfers[what]!(t, attempt, new AbortController().signal, 400_000));
    assert.equal(count, 1);
  });
}

for (const [what, transfer] of Object.entries(transfers)) {
  test(`${what} that never moves ends with a time-out`, async (t) => {
    const clock = fakeClock(t);
    const attempt: Attempt = (signal) => new Promise((_, reject) => signal?.addEventListener("abort", () => reject(new Error("aborted"))));
    const done = transfer(t, attempt, new AbortController().signal, 1);
    await clock.within(140_000, assert.rejects(done, { code: "network", message: /load timed out/ }));
  });
}

test("an upload that the server still waits for fails with a temporary error", async (t) => {
  t.mock.method(globalThis, "fetch", () => Promise.resolve(new Response(null, { status: 409 })));
  await assert.rejects(put(new Blob(["x"]), new AbortController().signal), { code: "overloaded" });
});

test("a 502 below the path prefix does not send tickets and tokens to the app at the root", async () => {
  let below = { status: 502, type: "text/html" };
  const probe = async (at: string) => (at.includes("/chat/") ? below : { status: 200, type: "text/html" });
  await assert.rejects(prefixOf("ws://parley.test/chat/ws", probe), { code: "network" });
  below = { status: 403, type: "application/problem+json" };
  assert.equal(await prefixOf("ws://parley.test/chat/ws", probe), "/chat");
});
