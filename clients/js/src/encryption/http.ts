import { addressOf } from "../address.js";
import { fetchFile } from "../download.js";
import { sourceOf, Upload } from "../upload-blob.js";
import { OPAQUE, type Http } from "./server.js";

/** Returns the transfers of browsers and Node. */
export const webHttp = (socket: string): Http => ({
  async put(url, bytes, signal) {
    const source = sourceOf({ media: "", url }, new Blob([bytes as Uint8Array<ArrayBuffer>]), OPAQUE);
    const resolve = (ticket: string) => addressOf(ticket, socket);
    await new Upload().run(async () => source, resolve, { signal });
  },
  async get(url, max, signal) {
    const { status, blob } = await fetchFile(await addressOf(url, socket), max, signal, { cache: "no-store" });
    return blob ? { status, body: new Uint8Array(await blob.arrayBuffer()) } : { status };
  },
});
