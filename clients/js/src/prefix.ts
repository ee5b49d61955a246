// Where the server's HTTP routes are, if its WebSocket is below a path prefix.
import { ParleyError, reasonOf } from "./errors.js";
import { stallMin, watched } from "./stall.js";

/** Makes a GET request. */
export type Probe = (url: string, signal: AbortSignal) => Promise<{ readonly status: number; readonly type?: string | null }>;

const byFetch: Probe = async (url, signal) => {
  const { status, headers } = await fetch(url, { signal }).catch((cause: unknown) => {
    throw new ParleyError("network", "request failed: " + reasonOf(cause), { cause });
  });
  return { status, type: headers.get("Content-Type") };
};

/** The prefix of the routes, for each server URL that has one. */
const prefixes = new Map<string, Promise<string>>();

/**
 * Returns the prefix of the server's routes. For wss://host/chat/ws that is /chat, unless the proxy serves /v1/ only at the root.
 * Every release refuses a made-up ticket in the same way, so the search gives nothing away.
 */
export async function prefixOf(socket: string, probe = byFetch): Promise<string> {
  const [, origin, prefix] = /^(?:ws|http)(s?:\/\/[^/?#]*)([^?#]*)\//i.exec(socket) ?? [];
  if (!prefix) return "";
  async function isParley(at: string): Promise<boolean> {
    const { status, type } = await watched("request", stallMin, undefined, (signal) => probe(`http${origin}${at}/v1/media/probe`, signal));
    if (status >= 500) throw new ParleyError("network", `request failed: HTTP ${status}`);
    return status === 403 && /problem\+json/.test(type!);
  }
  async function search(): Promise<string> {
    const below = isParley(prefix!);
    if (await below.catch(() => false)) return prefix!;
    if (!(await isParley("").catch(() => false))) {
      prefixes.delete(socket); // the network may be at fault
      await below;
    }
    return "";
  }
  if (!prefixes.has(socket)) prefixes.set(socket, search());
  return prefixes.get(socket)!;
}
