// Base64 of strings with one character for each byte.
import { binaryOf } from "./text.js";

const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const codes = new Uint8Array(64);
const values = new Uint8Array(128);
for (let i = 0; i < 64; i++) values[(codes[i] = alphabet.charCodeAt(i))] = i;

export function btoa(binary: string): string {
  if (/[\u0100-\uffff]/.test(binary)) throw new Error("btoa takes only characters up to U+00FF");
  const { length } = binary;
  const out = new Uint8Array(Math.ceil(length / 3) * 4);
  for (let i = 0, o = 0; i < length; i += 3) {
    const n = (binary.charCodeAt(i) << 16) | (binary.charCodeAt(i + 1) << 8) | binary.charCodeAt(i + 2);
    out[o++] = codes[n >> 18]!;
    out[o++] = codes[(n >> 12) & 63]!;
    out[o++] = codes[(n >> 6) & 63]!;
    out[o++] = codes[n & 63]!;
  }
  return binaryOf(out.fill("=".charCodeAt(0), Math.ceil((length * 4) / 3)));
}

export function atob(text: string): string {
  text = text.replace(/[\t\n\f\r ]/g, "");
  if (text.length % 4 === 0) text = text.replace(/==?$/, "");
  if (text.length % 4 === 1 || /[^A-Za-z0-9+/]/.test(text)) throw new Error("invalid base64");
  const out = new Uint8Array((text.length * 3) >> 2);
  for (let i = 0, o = 0, n = 0, bits = 0; i < text.length; i++) {
    n = (n << 6) | values[text.charCodeAt(i)]!;
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      out[o++] = n >> bits;
    }
  }
  return binaryOf(out);
}
