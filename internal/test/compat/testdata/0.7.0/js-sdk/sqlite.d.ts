export type * from "./sqlite/driver.js";
export { SqliteEncryptionStore } from "./sqlite/encryption-store.js";
export { SqliteStore } from "./sqlite/store.js";
