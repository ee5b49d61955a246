// Uploads in browsers and Node.
import { addressOf } from "./address.js";
import type { UploadOptions } from "./api.js";
import { ParleyError, reasonOf } from "./errors.js";
import type { UploadTicket } from "./store.js";
import { Upload, type Answer, type Piece, type Send, type Source } from "./upload.js";

export { Upload };

/** The digest of a file. Pages without TLS have no `crypto.subtle`. */
async function sha256(file: Blob): Promise<Uint8Array> {
  if (!globalThis.crypto?.subtle) throw new ParleyError("unsupported", "upload requires HTTPS");
  return new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
}

/** How an upload gets its ticket. `seal` encrypts the file, and is absent without the encryption option. */
export interface Destination {
  /** The URL of the server's WebSocket. */
  readonly url: string;
  ticket(size: number, type: string, sha256: Uint8Array): Promise<UploadTicket>;
  readonly seal?: ((file: Blob, type: string, earlier?: UploadTicket) => Promise<UploadTicket & { readonly blob: Blob }>) | undefined;
}

/** Uploads a file, encrypted if its conversation is, and returns its media ID. */
export async function uploadBlob(file: Blob, options: UploadOptions, to: Destination, upload = new Upload()): Promise<string> {
  const type = options.type || file.type || "application/octet-stream";
  async function open(earlier: UploadTicket | undefined): Promise<Source> {
    try {
      const ticket = earlier?.url && !earlier.sealed ? earlier : await to.ticket(file.size, type, await sha256(file));
      return sourceOf(ticket, file, type);
    } catch (e) {
      if ((e as ParleyError).code !== "encrypted" || !to.seal) throw e;
      const { media, url, blob } = await to.seal(file, type, earlier?.sealed && earlier);
      return sourceOf({ media, url, sealed: true }, blob, blob.type);
    }
  }
  try {
    return await upload.run(open, (url) => addressOf(url, to.url), options);
  } catch (e) {
    options.signal?.throwIfAborted();
    throw e;
  }
}

/** Returns a file with the requests of browsers and Node. */
export function sourceOf(ticket: UploadTicket, file: Blob, type: string): Source {
  const send: Send = (piece, ...rest) => {
    const body = piece.method === "HEAD" ? null : file.slice(piece.offset, piece.offset + piece.size);
    return (globalThis.XMLHttpRequest ? request : fetched)(body, piece, ...rest).catch((cause: unknown) => {
      throw new ParleyError("network", "upload failed: " + reasonOf(cause), { cause });
    });
  };
  return { ticket, size: file.size, type, send };
}

type Sent = Parameters<Send>[2];

const answerOf = (status: number, header: (name: string) => string | null): Answer => ({
  status,
  type: header("Content-Type"),
  offset: header("Upload-Offset"),
});

/** As browsers can: only this says how much has left. */
function request(body: Blob | null, { url, method, headers }: Piece, signal: AbortSignal, sent: Sent): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const r = new XMLHttpRequest();
    r.open(method, url);
    for (const name in headers) r.setRequestHeader(name, headers[name]!);
    if (body) r.upload.onprogress = (e) => sent(e.loaded); // a listener causes a preflight
    // Asking for a header that another origin does not expose logs an error.
    const header = (name: string) => (r.getAllResponseHeaders().includes(name.toLowerCase() + ":") ? r.getResponseHeader(name) : null);
    r.onload = () => resolve(answerOf(r.status, header));
    r.onerror = r.onabort = () => reject(new Error("connection closed"));
    signal.addEventListener("abort", () => r.abort());
    r.send(body);
  });
}

async function fetched(body: Blob | null, { url, method, headers, size }: Piece, signal: AbortSignal, sent: Sent): Promise<Answer> {
  sent(0, size); // fetch reports no progress
  const response = await fetch(url, { method, body, headers, signal, redirect: "error" });
  return answerOf(response.status, (name) => response.headers.get(name));
}
