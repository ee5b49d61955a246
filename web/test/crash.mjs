import { createInterface } from "node:readline";

/**
 * Prints a server's log from a panic or a data race on. A test that then fails would otherwise show only a time-out, and
 * get a second try.
 *
 * @param {{ stderr: import("node:stream").Readable }} server
 */
export function showCrash(server) {
  let crashed = false;
  createInterface({ input: server.stderr }).on("line", (line) => {
    crashed ||= /^(panic: |fatal error: |WARNING: DATA RACE)|panic serving /.test(line);
    if (crashed) console.error(line);
  });
}
