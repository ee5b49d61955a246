// An esbuild plugin for bundles that run on a host. It makes age-encryption work without web streams and Web Crypto.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const streams = JSON.stringify(fileURLToPath(new URL("src/host/streams.ts", import.meta.url)));

export const portableAge = {
  name: "portable-age",
  setup: (b) =>
    b.onLoad({ filter: /age-encryption[\\/]dist[\\/]\w+\.js$/ }, ({ path }) => ({
      contents: [
        readFileSync(path, "utf8"),
        `import { ReadableStream, Response, TransformStream } from ${streams};`,
        path.endsWith("x25519.js") ? "forceWebCryptoOff(true);" : "",
      ].join("\n"),
    })),
};
