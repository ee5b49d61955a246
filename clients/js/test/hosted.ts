// Clients on the Node host, for tests against a real server.
import { mkdtempSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { DatabaseSync } from "node:sqlite";
import { build } from "esbuild";
import type { Host, HostClient, HostOptions } from "../src/host/index.js";
import { nodeHost } from "../src/host/node.js";
import { webSocket } from "./fake.js";
import type { Parley } from "./parley.js";
import { until } from "./wait.js";

const here = process.env.PARLEY_JS!;
const missing = [
  "Blob",
  "fetch",
  "URL",
  "URLSearchParams",
  "WebAssembly",
  "ReadableStream",
  "TransformStream",
  "Response",
  "DOMException",
  "crypto.subtle",
];

export type Sdk = typeof import("../src/host/index.js") & Pick<typeof import("../src/index.js"), "ParleyError">;

/** Loads the built package without the web APIs that phones lack. */
export async function bareSdk(directory: string): Promise<Sdk> {
  const outfile = directory + "/bare.mjs";
  await build({
    stdin: { contents: 'export * from "./dist/host.js"; export { ParleyError } from "./dist/index.js";', resolveDir: here },
    define: Object.fromEntries(missing.map((name) => [name, "undefined"])),
    bundle: true,
    format: "esm",
    outfile,
    logLevel: "error",
  });
  return (await import(pathToFileURL(outfile).href)) as Sdk;
}

export const host: Host = nodeHost({ webSocket, database: DatabaseSync, wasm: here + "dist/mls.wasm" });

export type Phone = HostClient & { readonly directory: string };

export class Phones {
  readonly #opened: HostClient[] = [];

  constructor(
    readonly sdk: Sdk,
    readonly parley: Parley,
  ) {}

  async open(user: string, options: Partial<HostOptions> = {}, on = host): Promise<Phone> {
    const [token, directory] = [this.parley.token(user), options.directory ?? mkdtempSync(this.parley.dir + "/phone é%-")];
    const c = await this.sdk.openClient(on, { url: this.parley.url, token: () => token, directory, ...options });
    this.#opened.push(c);
    return Object.assign(c, { directory });
  }

  async online(user: string, options: Partial<HostOptions> = {}, on = host): Promise<Phone> {
    const c = await this.open(user, options, on);
    await until("online", () => c.connection.status === "online");
    return c;
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.splice(0).map((c) => c.close()));
  }
}
