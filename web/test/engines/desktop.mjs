// A screen and a sound card in memory, for the browsers that need them.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "../wait.mjs";

/** Starts the desktop. `start` runs a program on it, and `stop` ends all of them with their children. */
export async function startDesktop() {
  const home = mkdtempSync(join(tmpdir(), "parley-engines-"));
  const env = { PATH: process.env.PATH, LANG: "C.UTF-8", HOME: home, XDG_RUNTIME_DIR: home, WEBKIT_DISABLE_COMPOSITING_MODE: "1" };
  const children = [];
  function start(program, args = [], stdout = "ignore") {
    children.unshift(spawn(program, args, { env, detached: true, stdio: ["ignore", stdout, "ignore"] }));
    return children[0];
  }
  function stop() {
    for (const child of children.splice(0)) if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid);
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  }
  process.once("exit", stop);
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

  const screen = start("Xvfb", ["-displayfd", "1", "-screen", "0", "1400x1000x24", "-nolisten", "tcp"], "pipe");
  env.DISPLAY = `:${Number(await once(screen.stdout, "data"))}`;
  start("openbox");
  // With rewinds, Firefox's recordings lose their first seconds.
  start("pulseaudio", ["-n", "--exit-idle-time=-1", "-L", "module-null-sink norewinds=1", "-L", "module-native-protocol-unix"]);
  await until("PulseAudio starts", () => existsSync(join(home, "pulse/native")), Boolean);
  return { home, env, start, stop };
}
