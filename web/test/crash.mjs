import { createInterface } from "node:readline";

/**
 * Prints a server's log from a panic or a data race on, and fails the tests, even if the server has recovered.
 * Otherwise a test would show only a time-out and get a second try, or pass after a reconnect.
 *
 * @param {{ stderr: import("node:stream").Readable }} server
 */
export function showCrash(server) {
  let crashed = false;
  createInterface({ input: server.stderr }).on("line", (line) => {
    crashed ||= /^(panic: |fatal error: |WARNING: DATA RACE)|goroutine \d+ \[running/.test(line);
    if (!crashed) return;
    console.error(line);
    process.exitCode = 1;
  });
}
