/** Makes an address from the server absolute, in browsers and Node. `socket` is the URL of its WebSocket. */
export async function addressOf(url: string, socket: string): Promise<string> {
  const base = new URL(socket.replace(/^ws/, "http"));
  if (base.pathname.lastIndexOf("/") < 1 || !url.startsWith("/v1/")) return new URL(url, base).href;
  return base.origin + (await (await import("./prefix.js")).prefixOf(socket)) + url;
}
