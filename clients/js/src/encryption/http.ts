import { fetchFile } from "../download.js";
import { put } from "../media.js";
import { addressOf, OPAQUE, type Http } from "./server.js";

/** Returns the transfers of browsers and Node. */
export const webHttp = (socket: string): Http => ({
  put: (url, bytes, signal) => put(addressOf(url, socket), new Blob([bytes as Uint8Array<ArrayBuffer>]), OPAQUE, { signal }),
  async get(url, max, signal) {
    const { status, blob } = await fetchFile(addressOf(url, socket), max, signal, { cache: "no-store" });
    return blob ? { status, body: new Uint8Array(await blob.arrayBuffer()) } : { status };
  },
});
