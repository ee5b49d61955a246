// Like pipe.c, with the module in Node's WebAssembly engine. What V8 compiles between the calls is not counted.
import { randomFillSync } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { readExactly } from "./pipe.mjs";

const wasm = readFileSync(new URL("../../../internal/mls/mls.wasm", import.meta.url));
const random = (at, size) => randomFillSync(new Uint8Array(instance.memory.buffer, at, size));
let instance;

for (let size = readExactly(0, 4); size; size = readExactly(0, 4)) {
  const request = readExactly(0, size.readUInt32LE());
  const start = process.cpuUsage();
  instance ??= new WebAssembly.Instance(new WebAssembly.Module(wasm), { host: { random } }).exports;
  const to = instance.reserve(request.length);
  new Uint8Array(instance.memory.buffer).set(request, to);
  const at = instance.run();
  const { user, system } = process.cpuUsage(start);
  const memory = Buffer.from(instance.memory.buffer);
  const response = memory.subarray(at + 4, at + 4 + memory.readUInt32LE(at));
  writeFileSync(1, Buffer.concat([Buffer.from(Uint32Array.of(response.length, user + system).buffer), response]));
}
