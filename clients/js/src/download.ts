// Downloads in browsers and Node.
import { ParleyError, reasonOf } from "./errors.js";
import { persevere, retriesMax, stallMax, stallMin, watched } from "./stall.js";

/** The types with which the server or its object store serves a file, or says that there is none. */
const ownTypes = /^$|octet-stream|^(image|video|audio)\/|problem\+json|^application\/xml/i;

/** Returns an error if a captive portal or a web server has answered for Parley. Its page is not the file, nor its 404 a deletion. */
export const foreignAnswer = (status: number, type: string): ParleyError | undefined =>
  [200, 206, 404].includes(status) && !ownTypes.test(type)
    ? new ParleyError("network", `download failed: HTTP ${status} with ${type} is not Parley's answer`)
    : undefined;

/** Fetches a file, and continues after an interruption. There is no `blob` unless the status is 200 and it has at most `max` bytes. */
export function fetchFile(url: string, max: number, signal?: AbortSignal, init?: RequestInit): Promise<{ status: number; blob?: Blob }> {
  const tries = { failures: 0, retries: 1 };
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  let size = 0;
  let furthest = 0;

  async function rest(aborted: AbortSignal, moved: () => void): Promise<{ status: number; blob?: Blob }> {
    const { status, headers, body } = await fetch(url, { ...init, ...(size && { headers: { Range: `bytes=${size}-` } }), signal: aborted });
    const reader = body?.getReader();
    try {
      const type = headers.get("Content-Type") ?? "";
      const foreign = foreignAnswer(status, type);
      if (foreign) throw foreign;
      if (status === 200) chunks.length = size = 0;
      else if (status !== 206) return { status };
      // An object store may hide the header from a page.
      else if (headers.get("Content-Range")?.startsWith(`bytes ${size}-`) === false) throw new Error("the server sent another range");
      while (size <= max) {
        moved();
        const chunk = (await reader?.read())?.value;
        if (!chunk) return { status: 200, blob: new Blob(chunks, { type }) };
        size += chunk.length;
        chunks.push(chunk);
        if (size > furthest) [furthest, tries.failures, tries.retries] = [size, 0, retriesMax];
      }
      return { status: 200 };
    } finally {
      await reader?.cancel().catch(() => {});
    }
  }

  return persevere(tries, signal, () =>
    watched("download", tries.failures ? stallMax : stallMin, signal, rest).catch((cause: unknown) => {
      throw cause instanceof ParleyError ? cause : new ParleyError("network", "download failed: " + reasonOf(cause), { cause });
    }),
  );
}

/** Fetches an attachment. */
export async function download(url: string, signal?: AbortSignal): Promise<Blob> {
  const { status, blob } = await fetchFile(url, Infinity, signal);
  if (!blob) throw new ParleyError(status === 404 ? "no_media" : "unavailable", `download failed: HTTP ${status}`);
  return blob;
}
