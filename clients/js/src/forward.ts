// Sends a copy of a message to another conversation.
import type { ClientApi, ConversationId, DataKind, Draft, MediaId } from "./api.js";
import type { Link } from "./core/calls.js";
import { ParleyError, reasonOf } from "./errors.js";

/** Implements `Client.forward`. The copy has the body, the files and a location, and nothing that points to the source. */
export async function forward(
  c: ClientApi,
  link: Link,
  from: ConversationId,
  seq: number,
  to: ConversationId,
  copy = copyFile,
): Promise<Draft> {
  const { items, partial } = await c.history(from, { after: seq - 1, limit: 1 });
  const [m] = items;
  if (!m && partial) throw new ParleyError("network", `not connected, and this device does not hold message ${seq}`);
  if (m?.type !== "message" || m.seq !== seq || m.deleted) throw new ParleyError("unknown", `there is no message ${seq}`);
  if (m.streaming) throw new ParleyError("bad_request", `message ${seq} is still being written`);
  if (!["text", "image", "video", "audio", "document"].includes(m.kind))
    throw new ParleyError("bad_request", `cannot forward a message of kind ${m.kind}`);
  const media: MediaId[] = [];
  for (const file of m.media) media.push(await copy(c, link, from, file, to));
  const card = m.card?.type === "location" && { card: m.card };
  return c.send(to, m.text ?? { kind: m.kind as DataKind, data: m.data ?? new Uint8Array() }, { forwarded: true, media, ...card });
}

/** The server copies a plain file to a plain conversation. Any other goes through this device. */
async function copyFile(c: ClientApi, link: Link, from: ConversationId, media: MediaId, to: ConversationId): Promise<MediaId> {
  const decrypted = await link.call("encryption", "openFile", from, media).catch((e: ParleyError) => {
    if (e.code !== "unsupported") throw e; // without the encryption layer, only plain messages are readable
  });
  if (decrypted) return c.upload(to, decrypted as Blob);
  try {
    return await link.call("forwardFile", to, from, media);
  } catch (e) {
    if (!["encrypted", "unsupported"].includes((e as ParleyError).code)) throw e;
  }
  const failed = (e: unknown) => Promise.reject(new ParleyError("network", "download failed: " + reasonOf(e), { cause: e }));
  // A page may not be allowed to follow a redirect to the object store.
  const response = await fetch((await c.url(from, media)) + "?relay").catch(failed);
  if (!response.ok) throw new ParleyError(response.status === 404 ? "no_media" : "unavailable", `download failed: HTTP ${response.status}`);
  return c.upload(to, await response.blob().catch(failed));
}
