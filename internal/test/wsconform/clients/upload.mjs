// The stock tus-js-client uploads a file to a ticket: upload.mjs URL FILE. See internal/test/uploadtest.
// After the first piece it prints "paused" and waits for a line. At the end it prints the offsets at which it sent.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Upload } from "tus-js-client";

const [uploadUrl, file] = process.argv.slice(2);
const offsets = [];

new Upload(readFileSync(file), {
  uploadUrl,
  chunkSize: 1_000_000,
  retryDelays: Array(100).fill(100),
  async onBeforeRequest(request) {
    if (request.getMethod() !== "PATCH") return;
    offsets.push(request.getHeader("Upload-Offset"));
    if (offsets.length === 2) {
      console.log("paused");
      await once(process.stdin, "data");
    }
  },
  onSuccess() {
    console.log([...new Set(offsets)].join(" "), "starts:", offsets.filter((offset) => Number(offset) === 0).length);
    process.stdin.destroy();
  },
  onError(error) {
    console.error(error);
    process.exit(1);
  },
}).start();
