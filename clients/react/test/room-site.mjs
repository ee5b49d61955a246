// Serves the page of the guide to live streams.
import * as guide from "./live-stream.mjs";
import { at, bundle } from "./site.mjs";

/** Returns the page's files by path. */
export async function roomFiles(socket, externalId, options = {}) {
  const contents = guide.page.replace("import.meta.env.VITE_PARLEY_URL", JSON.stringify(socket)).replace("match-17", externalId);
  const stdin = { contents, loader: "jsx", resolveDir: at(".") };
  const files = await bundle("", "React 19", { entryPoints: [], stdin, logLevel: "error", ...options });
  const head = '<title>Final</title><link rel="stylesheet" href="/stdin.css"><script type="module" src="/stdin.js"></script>';
  return files.set("/", `<!doctype html><html lang="en"><meta charset="utf-8">${head}<main id="root"></main>`);
}
