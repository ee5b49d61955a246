// @parleychat/client/encryption: end-to-end encryption with MLS. See docs/features/encryption.md.
import type { Provider } from "./core/gate.js";
import type { Encryption } from "./encryption-api.js";
import { webHttp } from "./encryption/http.js";
import { IndexedDBEncryptionStore } from "./encryption/indexeddb-store.js";
import { Mls } from "./encryption/mls.js";
import { openLayer } from "./encryption/open.js";
import { MemoryEncryptionStore, type EncryptionStore } from "./encryption/store.js";
import { recall } from "./encryption/vault.js";
import type { Store } from "./store.js";

export { IndexedDBEncryptionStore, MemoryEncryptionStore, type EncryptionStore };

/** Options of `encryption`. */
export interface EncryptionOptions {
  /**
   * Holds this device's keys and the only copy of its decrypted messages. Default: IndexedDB or SQLite if the
   * client's store is, and otherwise memory. In Node, use `FileEncryptionStore` of
   * `@parleychat/client/encryption/node` to keep them across restarts.
   */
  readonly store?: EncryptionStore;
  /** The URL of `mls.wasm`, its bytes, or the compiled module. Default: the file next to this one. */
  readonly wasm?: string | URL | BufferSource | WebAssembly.Module;
  /**
   * Resends a message to a member's unverified device without asking the user. Anyone who has that member's token,
   * or runs the server, can then read the messages that the member has not decrypted yet.
   */
  readonly resendToUnverified?: boolean;
}

/** A default store in memory lasts as long as the client's store. */
const inMemory = new WeakMap<Store, EncryptionStore>();

/** Returns the value for the `encryption` option of `Client.open`. */
export function encryption(options: EncryptionOptions = {}): Encryption {
  let module: WebAssembly.Module | undefined;
  const storeFor = (main: Store): EncryptionStore => {
    if (options.store) return options.store;
    if ("encryptionStore" in main) return main.encryptionStore as EncryptionStore;
    if ("keysName" in main) return new IndexedDBEncryptionStore(main.keysName as string);
    if (!inMemory.has(main)) inMemory.set(main, new MemoryEncryptionStore());
    return inMemory.get(main)!;
  };
  const provider: Provider = {
    protocol: "mls",
    recall: (main, owner) => recall(storeFor(main), owner),
    async open(core) {
      module ??= await compile(options.wasm ?? new URL("./mls.wasm", import.meta.url));
      const choices = { resendToUnverified: !!options.resendToUnverified, http: webHttp(core.o.url) };
      return openLayer(core, await Mls.create(module), storeFor(core.store), choices);
    },
    erase: async (main) => (options.store ?? (main && inMemory.get(main)))?.erase(),
  };
  return provider;
}

interface NodeProcess {
  getBuiltinModule(name: "fs/promises"): { readFile(path: URL): Promise<Uint8Array<ArrayBuffer>> };
}

async function compile(wasm: NonNullable<EncryptionOptions["wasm"]>): Promise<WebAssembly.Module> {
  if (typeof wasm !== "string" && !(wasm instanceof URL))
    return wasm instanceof WebAssembly.Module ? wasm : WebAssembly.compile(wasm as BufferSource);
  const { process } = globalThis as { process?: NodeProcess };
  if (process && String(wasm).startsWith("file:"))
    return WebAssembly.compile(await process.getBuiltinModule("fs/promises").readFile(new URL(wasm)));
  const response = await fetch(wasm, { signal: AbortSignal.timeout(300_000) });
  if (!response.ok) throw new Error(`cannot load ${wasm}: HTTP ${response.status}`);
  return WebAssembly.compile(await response.arrayBuffer());
}
