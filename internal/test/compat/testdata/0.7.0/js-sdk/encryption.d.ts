import type { Encryption } from "./encryption-api.js";
import { IndexedDBEncryptionStore } from "./encryption/indexeddb-store.js";
import { MemoryEncryptionStore, type EncryptionStore } from "./encryption/store.js";
export { IndexedDBEncryptionStore, MemoryEncryptionStore, type EncryptionStore };
export interface EncryptionOptions {
    readonly store?: EncryptionStore;
    readonly wasm?: string | URL | BufferSource | WebAssembly.Module;
    readonly resendToUnverified?: boolean;
}
export declare function encryption(options?: EncryptionOptions): Encryption;
