// Finds out whether the network blocks WebSockets. A browser does not say why a handshake failed.
import type { WebSocketConstructor } from "../api.js";

/**
 * Resolves with true if the server is reachable by HTTP, and has no reason of its own to refuse a handshake. Anything but
 * Parley's own answer, such as a proxy's 502 or a captive portal's page, proves nothing.
 */
export async function blocksWebSockets(url: string, webSocket: WebSocketConstructor): Promise<boolean> {
  // Another class may take another route than fetch, as through its own proxy.
  if ((webSocket as unknown) !== globalThis.WebSocket) return false;
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), 15_000);
  try {
    const address = `${url.replace(/^ws/, "http")}${url.includes("?") ? "&" : "?"}probe`;
    const text = await (await fetch(address, { signal: abort.signal })).text();
    if (!/^WebSocket (upgrade is required|requires HTTP)/.test(text)) return false;
    // The server answers an invalid token with a close code. This excludes a restart or an overload that has just ended.
    const socket = new webSocket(url, ["parley.v1.proto", "parley.token.probe"]);
    return await new Promise((resolve) => {
      socket.onclose = (e: { code: number }) => resolve(e.code === 1006);
      abort.signal.addEventListener("abort", () => {
        resolve(false);
        socket.close(1000);
      });
    });
  } catch {
    return false;
  } finally {
    clearTimeout(timer);
  }
}
