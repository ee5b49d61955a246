// The encryption layer on a host's instance of the MLS module.
import type { Provider } from "../core/gate.js";
import type { Choices } from "../encryption/context.js";
import type { Exports } from "../encryption/mls-abi.js";
import { Mls } from "../encryption/mls.js";
import { openLayer } from "../encryption/open.js";
import type { EncryptionStore } from "../encryption/store.js";
import { recall } from "../encryption/vault.js";
import type { Host, MlsInstance } from "./host.js";

/** Returns the `encryption` option. Erasing the message store also erases the key store. */
export function hostEncryption(newInstance: NonNullable<Host["mls"]>, store: EncryptionStore, choices: Choices): Provider {
  return {
    protocol: "mls",
    recall: (_, owner) => recall(store, owner),
    open: async (core) => openLayer(core, new Mls(exportsOf(await newInstance())), store, choices),
    erase: async () => {},
  };
}

/** Presents an instance as a module whose memory holds only the request, and then only the response. */
export function exportsOf(instance: MlsInstance): Exports {
  const memory = { buffer: new ArrayBuffer(0) };
  let closed = false;
  return {
    memory,
    reserve(size) {
      memory.buffer = new ArrayBuffer(size);
      return 0;
    },
    run() {
      if (closed) throw new Error("the MLS instance is closed");
      const response = instance.call(new Uint8Array(memory.buffer));
      memory.buffer = new ArrayBuffer(4 + response.length);
      new DataView(memory.buffer).setUint32(0, response.length, true);
      new Uint8Array(memory.buffer).set(response, 4);
      return 0;
    },
    close() {
      if (closed) return;
      closed = true;
      instance.close();
    },
  };
}
