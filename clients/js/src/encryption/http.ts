import { ParleyError, reasonOf } from "../errors.js";
import { put } from "../media.js";
import { join } from "../wire/codec.js";
import { addressOf, OPAQUE, type Http } from "./server.js";

/** Returns the transfers of browsers and Node. */
export const webHttp = (socket: string): Http => ({
  put: (url, bytes, signal) => put(addressOf(url, socket), new Blob([bytes as Uint8Array<ArrayBuffer>]), OPAQUE, { signal }),
  async get(url, max, signal) {
    const failed = (e: unknown) => Promise.reject(new ParleyError("network", "download failed: " + reasonOf(e), { cause: e }));
    const response = await fetch(addressOf(url, socket), { signal, cache: "no-store" }).catch(failed);
    const [{ status }, body] = [response, response.body?.getReader()];
    try {
      const chunks: Uint8Array[] = [];
      for (let size = 0; status === 200 && size <= max;) {
        const chunk = (await body?.read().catch(failed))?.value;
        if (!chunk) return { status, body: join("proto", chunks) as Uint8Array };
        size += chunk.length;
        chunks.push(chunk);
      }
      return { status };
    } finally {
      await body?.cancel().catch(() => {});
    }
  },
});
