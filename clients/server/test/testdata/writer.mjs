// Streams replies from standard input, as ../writers.mjs describes.
import { createInterface } from "node:readline";
import { Parley } from "../../node/dist/index.js";

const parley = new Parley({ url: process.env.PARLEY_URL, key: process.env.PARLEY_KEY, attempts: 1 });
const lines = createInterface(process.stdin)[Symbol.asyncIterator]();
const next = async () => (await lines.next()).value;

async function* parts() {
  for (let line = await next(); line !== "!end"; line = await next()) {
    if (line === "!throw") throw new Error("source");
    if (line === "!echo") console.log("echo");
    else yield line === "!wrong" ? {} : line;
  }
}

let call;
process.on("SIGINT", () => {
  call.abort(new Error("cancelled"));
  console.log("signal");
});
for (let line = await next(); line !== undefined; line = await next()) {
  if (!line.startsWith("!start ")) continue;
  call = new AbortController();
  const [, chat, idempotencyKey] = line.split(" ");
  try {
    await parley.streamReply(chat, parts(), { from: "bot" }, { signal: call.signal, idempotencyKey });
    console.log("ok");
  } catch (error) {
    console.log(error.code ?? error.message);
  }
}
