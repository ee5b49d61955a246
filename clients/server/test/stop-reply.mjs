import assert from "node:assert/strict";
import { on } from "node:events";
import { createRequire } from "node:module";
import { tokenOf } from "../../../web/test/console.mjs";
import { late } from "../../../web/test/wait.mjs";
import { root } from "./project.mjs";

const WebSocket = createRequire(`${root}clients/js/`)("ws");

/** Stops a streamed reply as a reader, which the REST API cannot do. */
export async function stopReply(server, user, id, seq) {
  const socket = new WebSocket(`${server.url}/ws`, ["parley.v1.json", `parley.token.${await tokenOf(server, user)}`]);
  const conversation = Buffer.from(id.replaceAll("-", ""), "hex").toString("base64");
  socket.on("open", () => socket.send(`${JSON.stringify({ id: 1, stopText: { conversation, seq } })}\n`));
  try {
    for await (const [data] of on(socket, "message", { signal: AbortSignal.timeout(late) })) {
      const response = String(data)
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line))
        .find((message) => message.replyTo === 1);
      if (response) return assert.ok(response.done, JSON.stringify(response));
    }
  } finally {
    socket.close();
  }
}
