import type { UploadOptions } from "./api.js";
import { now } from "./core/clock.js";
import { ParleyError, reasonOf } from "./errors.js";
import { bufferedMax, restartStalled, type Moved } from "./stall.js";

/** How long an address is kept: the server's tickets last for an hour at least. */
const keep = 45 * 60_000;
/** How many tickets are kept. */
const ticketsMax = 1_000;

/** Where files are, as long as the server's tickets for them last. When one ends is told by the
 * server's clock, so here its age counts, by both clocks of the device: one of them may be set, and
 * the other may stand still while it sleeps. */
export class Tickets {
  readonly #known = new Map<string, { readonly url: Promise<string>; readonly since: number; readonly date: number }>();

  /** The address of a file, asked for where it is not known. */
  get(media: string, ask: () => Promise<{ readonly url: string }>): Promise<string> {
    const known = this.#known.get(media);
    const [since, date] = [now(), Date.now()];
    if (known && since - known.since < keep && date - known.date < keep) return known.url;
    const url = ask().then((t) => t.url); // all who want it meanwhile wait for one answer
    url.catch(() => this.#known.delete(media));
    this.#known.delete(media);
    this.#known.set(media, { url, since, date });
    if (this.#known.size > ticketsMax) this.#known.delete(this.#known.keys().next().value!);
    return url;
  }
}

/** The digest of a file. Pages without TLS have no `crypto.subtle`. */
export async function sha256(file: Blob): Promise<Uint8Array> {
  if (!globalThis.crypto?.subtle) throw new ParleyError("unsupported", "upload requires HTTPS");
  return new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
}

/** How an upload gets its ticket. `seal` encrypts the file, and is absent without the encryption option. */
interface Destination {
  ticket(size: number, type: string, sha256: Uint8Array): Promise<{ readonly media: string; readonly url: string }>;
  readonly seal: ((file: Blob, type: string) => Promise<{ readonly media: string; readonly url: string; readonly blob: Blob }>) | undefined;
  resolve(url: string): string;
}

/** Uploads a file, encrypted if its conversation is, and returns its media ID. */
export async function uploadBlob(blob: Blob, options: UploadOptions, to: Destination): Promise<string> {
  let type = options.type || blob.type || "application/octet-stream";
  const ticket = await to.ticket(blob.size, type, await sha256(blob)).catch(async (e: ParleyError) => {
    if (e.code !== "encrypted" || !to.seal) throw e;
    const sealed = await to.seal(blob, type);
    [blob, type] = [sealed.blob, sealed.blob.type];
    return sealed;
  });
  options.signal?.throwIfAborted();
  await put(to.resolve(ticket.url), blob, type, options);
  return ticket.media;
}

/** Puts a file to an address. */
export async function put(url: string, file: Blob, type: string, o: UploadOptions): Promise<void> {
  let status: number;
  try {
    status = await restartStalled(o.signal, (signal, moved) =>
      (globalThis.XMLHttpRequest ? request : fetched)(url, file, type, signal, moved, o));
  } catch (e) {
    o.signal?.throwIfAborted();
    throw new ParleyError("network", "upload failed: " + reasonOf(e), { cause: e });
  }
  if (status >= 300) throw new ParleyError(status === 413 ? "too_large" : status === 429 || status === 409 ? "overloaded" : status >= 500 || status === 408 ? "unavailable" : "refused", `upload failed: HTTP ${status}`);
  o.progress?.(file.size, file.size);
}

/** As browsers can: only this says how much has left. */
function request(url: string, file: Blob, type: string, signal: AbortSignal | undefined, moved: Moved, o: UploadOptions): Promise<number> {
  return new Promise((resolve, reject) => {
    const r = new XMLHttpRequest();
    r.open("PUT", url);
    r.setRequestHeader("Content-Type", type);
    r.upload.onprogress = (e) => {
      moved(Math.min(e.loaded, bufferedMax));
      o.progress?.(e.loaded, file.size);
    };
    r.onload = () => resolve(r.status);
    r.onerror = r.onabort = () => reject(new Error("connection closed"));
    signal?.addEventListener("abort", () => r.abort());
    r.send(file);
  });
}

async function fetched(url: string, body: Blob, type: string, signal: AbortSignal | undefined, moved: Moved): Promise<number> {
  moved(body.size); // fetch reports no progress
  return (await fetch(url, { method: "PUT", body, headers: { "Content-Type": type }, ...(signal && { signal }) })).status;
}
