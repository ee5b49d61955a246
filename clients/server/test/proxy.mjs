// A proxy in front of the server. A client with the address PROXY/FAULT meets that fault.
import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";

/** A first step without results, for a list, the feed, an export and an erasure alike. */
const emptyStep = {
  cursor: "start",
  more: true,
  users: [],
  events: [{ type: "parley.gap.v1", data: { reason: "trimmed" } }],
  deleted: 0,
  kept: 0,
};

export async function startProxy(target) {
  const firstSeen = new Map();
  const server = createServer(async (request, response) => {
    const [, fault, path] = /^\/(\w+)(.*)/.exec(request.url);
    const url = new URL(target + path);
    const body = await buffer(request);
    const id = `${request.method} ${request.url} ${body}`;
    const first = !firstSeen.has(id);
    if (first) firstSeen.set(id, performance.now());

    if (fault === "busy" && first) return response.writeHead(429, { "Retry-After": "1" }).end();
    if (fault === "busy" && performance.now() - firstSeen.get(id) < 900) return response.writeHead(400).end("too early");
    if (fault === "html") return response.end("<html>");
    if (fault === "broken") return response.end('{"problem": {"name": "unknown_user", "title": "Not Found", "status": 404}}\n');
    if (fault === "steps" && !url.searchParams.has("cursor")) return response.end(JSON.stringify(emptyStep));
    if (url.searchParams.get("cursor") === "start") url.searchParams.delete("cursor");

    const headers = Object.entries(request.headers).filter(([name]) => ["authorization", "content-type", "idempotency-key"].includes(name));
    const answer = await fetch(url, { method: request.method, headers, body: body.length > 0 ? body : undefined });
    const text = await answer.text();
    if (fault === "lose" && first) return response.destroy();
    response.writeHead(answer.status, { "Content-Type": answer.headers.get("Content-Type") ?? "" }).end(text);
  });
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, requests: () => [...firstSeen.keys()], close: () => server.close() };
}
