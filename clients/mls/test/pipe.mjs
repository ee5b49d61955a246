// An MLS instance in another process, with synchronous calls. pipe.c describes the protocol.
import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));

/** Builds pipe.c unless it is cached, and returns the program's path. */
export function buildPipe() {
  return execFileSync(at("../build.sh"), ["link", "pipe", at("pipe.c")], { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim();
}

/** Returns undefined if the input ends first. */
export function readExactly(descriptor, size) {
  const bytes = Buffer.alloc(size);
  for (let done = 0; done < size;) {
    const read = readSync(descriptor, bytes, done, size - done);
    if (read === 0) return undefined;
    done += read;
  }
  return bytes;
}

/** Returns the two ends of a pipe that blocks, which Node's own pipes do not. */
function blockingPipe() {
  const directory = mkdtempSync(join(tmpdir(), "parley-mls-"));
  const path = join(directory, "pipe");
  execFileSync("mkfifo", [path]);
  const both = openSync(path, "r+"); // otherwise opening one end waits for the other
  const ends = { read: openSync(path, "r"), write: openSync(path, "w") };
  closeSync(both);
  rmSync(directory, { recursive: true });
  return ends;
}

/** Starts a program that serves an instance. `microseconds` is the CPU time of its calls so far. */
export function openPipe(program, ...args) {
  const [requests, responses] = [blockingPipe(), blockingPipe()];
  spawn(program, args, { stdio: [requests.read, responses.write, "inherit"] }).unref();
  closeSync(requests.read);
  closeSync(responses.write);
  return {
    microseconds: 0,
    call(request) {
      writeFileSync(requests.write, Buffer.concat([Buffer.from(Uint32Array.of(request.length).buffer), request]));
      const header = readExactly(responses.read, 8);
      if (!header) throw new Error(`${program} has ended`);
      this.microseconds += header.readUInt32LE(4);
      return readExactly(responses.read, header.readUInt32LE(0));
    },
    close() {
      closeSync(requests.write);
      closeSync(responses.read);
    },
  };
}
