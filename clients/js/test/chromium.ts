// How the tests start Chromium.
import { existsSync } from "node:fs";
import type { LaunchOptions } from "playwright-core";
import { late } from "./wait.js";

// The headless shell has no browser UI to draw, so it needs much less CPU than full Chromium.
const shell = "/usr/bin/chromium-headless-shell";

const flags = [
  "--no-sandbox",
  "--no-first-run",
  "--disable-gpu",
  "--disable-software-rasterizer",
  "--disable-quic",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Returns Playwright's options for a browser, with any further command-line flags. */
export function launchOptions(...more: string[]): LaunchOptions {
  const executablePath = process.env.CHROMIUM ?? (existsSync(shell) ? shell : "/usr/bin/chromium");
  return { executablePath, args: [...flags, ...more], timeout: late };
}
