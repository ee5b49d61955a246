// Downloads in browsers and Node.
import { ParleyError, reasonOf } from "./errors.js";
import { restartStalled } from "./stall.js";

/** Fetches a file. There is no `blob` unless the status is 200 and the file has at most `max` bytes. */
export function fetchFile(url: string, max: number, signal?: AbortSignal, init?: RequestInit): Promise<{ status: number; blob?: Blob }> {
  return restartStalled(signal, async (attempt, moved) => {
    const { status, headers, body } = await fetch(url, { ...init, signal: attempt ?? null });
    const reader = body?.getReader();
    try {
      const chunks: Uint8Array<ArrayBuffer>[] = [];
      for (let size = 0; status === 200 && size <= max;) {
        moved();
        const chunk = (await reader?.read())?.value;
        if (!chunk) return { status, blob: new Blob(chunks, { type: headers.get("Content-Type") ?? "" }) };
        size += chunk.length;
        chunks.push(chunk);
      }
      return { status };
    } finally {
      await reader?.cancel().catch(() => {});
    }
  }).catch((e: unknown) => Promise.reject(new ParleyError("network", "download failed: " + reasonOf(e), { cause: e })));
}

/** Fetches an attachment. */
export async function download(url: string, signal?: AbortSignal): Promise<Blob> {
  const { status, blob } = await fetchFile(url, Infinity, signal);
  if (!blob) throw new ParleyError(status === 404 ? "no_media" : "unavailable", `download failed: HTTP ${status}`);
  return blob;
}
