// A stand-in for LiveKit's room API, for tests of calls that need no media.
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";

/** Starts it, and returns the flags that point Parley at it. Its rooms are always empty. */
export async function startRoomApi() {
  const rooms = new Map();
  const server = createServer(async (request, response) => {
    if (request.method !== "POST") return void response.writeHead(404).end();
    const body = Object(await json(request).catch(() => undefined));
    const method = request.url?.split("/").at(-1);
    if (method === "CreateRoom") rooms.set(body.name, body);
    if (method === "DeleteRoom") rooms.delete(body.room);
    const listed = [...rooms.values()].filter(({ name }) => !body.names?.length || body.names.includes(name));
    response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(method === "ListRooms" ? { rooms: listed } : {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const directory = mkdtempSync(join(tmpdir(), "parley-room-api-"));
  const keyFile = join(directory, "livekit.key");
  writeFileSync(keyFile, `test: ${"s".repeat(32)}`, { mode: 0o600 });
  return {
    flags: ["--livekit-url", `ws://127.0.0.1:${Object(server.address()).port}`, "--livekit-key-file", keyFile],
    stop() {
      server.close().closeAllConnections();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
