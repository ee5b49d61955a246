// UTF-8. The URI functions do the conversion, because the engine runs them natively and a loop would be interpreted.

const nonAscii = /[\u0080-\uffff]/;
const surrogates = /[\ud800-\udbff][\udc00-\udfff]|[\ud800-\udfff]/g;
/** A valid sequence of several bytes, or else the longest start of one, or else one byte. Only the first is captured. */
const sequence = new RegExp(
  ["([\\xc2-\\xdf]T|(?:THREE)T|(?:FOUR)TT)", "THREE", "(?:FOUR)T?", "[\\x80-\\xff]"]
    .join("|")
    .replace(/THREE/g, "\\xe0[\\xa0-\\xbf]|\\xed[\\x80-\\x9f]|[\\xe1-\\xec\\xee\\xef]T")
    .replace(/FOUR/g, "\\xf0[\\x90-\\xbf]|\\xf4[\\x80-\\x8f]|[\\xf1-\\xf3]T")
    .replace(/T/g, "[\\x80-\\xbf]"),
  "g",
);

/** Returns a string with one character for each byte. */
export function binaryOf(bytes: Uint8Array): string {
  const step = 0x2000; // engines limit the number of arguments
  if (bytes.length <= step) return String.fromCharCode.apply(null, bytes as unknown as number[]);
  const parts: string[] = [];
  for (let i = 0; i < bytes.length; i += step) parts.push(binaryOf(bytes.subarray(i, i + step)));
  return parts.join("");
}

export class TextEncoder {
  readonly encoding = "utf-8";

  encode(text = ""): Uint8Array {
    if (nonAscii.test(text)) text = unescape(encodeURIComponent(text.replace(surrogates, (s) => (s.length === 2 ? s : "\ufffd"))));
    const { length } = text;
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = text.charCodeAt(i);
    return bytes;
  }
}

/** Decodes whole UTF-8 texts. It has no streaming mode. */
export class TextDecoder {
  readonly encoding = "utf-8";
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;

  constructor(label = "utf-8", options: TextDecoderOptions = {}) {
    if (!/^utf-?8$/i.test(label)) throw new RangeError(`unsupported encoding ${label}`);
    this.fatal = !!options.fatal;
    this.ignoreBOM = !!options.ignoreBOM;
  }

  decode(input: ArrayBuffer | ArrayBufferView = new Uint8Array()): string {
    const bytes =
      input instanceof Uint8Array
        ? input
        : ArrayBuffer.isView(input)
          ? new Uint8Array(input.buffer, input.byteOffset, input.byteLength)
          : new Uint8Array(input);
    const binary = binaryOf(bytes);
    if (!nonAscii.test(binary)) return binary;
    let text: string;
    try {
      text = decodeURIComponent(escape(binary));
    } catch {
      if (this.fatal) throw new TypeError("invalid UTF-8");
      text = binary.replace(sequence, (_, valid?: string) => (valid ? decodeURIComponent(escape(valid)) : "\ufffd"));
    }
    return !this.ignoreBOM && text[0] === "\ufeff" ? text.slice(1) : text;
  }
}
