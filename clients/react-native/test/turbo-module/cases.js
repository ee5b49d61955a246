// Calls the real Turbo Module through src/mls.ts. It fails by throwing.
import { nativeMls } from "../../src/mls.ts";

function check(value, pattern) {
  if (!pattern.test(value)) throw new Error(`got "${value}", want ${pattern}`);
}

function errorOf(work) {
  try {
    work();
    return "no error";
  } catch (error) {
    return error.message;
  }
}

const field = (text) => [text.length, 0, 0, 0, ...Array.from(text, (letter) => letter.charCodeAt(0))];
const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
// The request is a view into a larger buffer. The response is a status, a length, and half of the SHA-256 of "abc".
const request = Uint8Array.from([9, ...["digest", "\0".repeat(16), "\0".repeat(8), "abc"].flatMap(field)]).subarray(1);
const response = /^0010000000ba7816bf8f01cfea414140de5dae2223$/;

const open = nativeMls();
const [first, second] = [open(), open()];
const kept = first.call(request);
check(hex(first.call(new Uint8Array())), /^0[1-7]/);
first.close();
first.close();
check(hex(kept), response);

const { ParleyMls } = globalThis;
const instance = ParleyMls.open();
const failures = [
  [() => first.call(request), /is closed/],
  [() => ParleyMls.call(), /must be an MLS instance/],
  [() => ParleyMls.close(ParleyMls), /must be an MLS instance/],
  [() => ParleyMls.call(instance, request), /must be an ArrayBuffer/],
  [() => ParleyMls.call(instance, new ArrayBuffer(2 ** 30)), /panicked/],
  [() => ParleyMls.call(instance, request.slice().buffer), /panicked/],
];
for (const [work, pattern] of failures) check(errorOf(work), pattern);
check(hex(second.call(request)), response);
