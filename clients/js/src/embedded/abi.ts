// The one function through which the script reaches the native side. See docs/internals/bridge.md.

declare function __host(json: string, bytes?: Int8Array): string;
declare function __hostBytes(): Int8Array | Uint8Array | ArrayBuffer;

/** A failure of the native side. */
export interface HostFault {
  readonly message?: string;
  readonly code?: string;
  readonly resultCode?: number;
}

export const errorOf = ({ message = "unknown error", ...rest }: HostFault): Error => Object.assign(new Error(message), rest);

/** The side buffer of the next request. */
let parts: Uint8Array[] = [];
let size = 0;

/** Adds bytes to the next request, and returns what stands for them in its JSON. */
export function side(bytes: Uint8Array): { $b: [number, number] } {
  parts.push(bytes);
  size += bytes.length;
  return { $b: [size - bytes.length, bytes.length] };
}

/** Like `JSON.stringify`, with U+FFFD for unpaired surrogates, which Swift's parser refuses. */
export function stringify(value: unknown): string {
  const json = JSON.stringify(value);
  // JSON.stringify escapes only unpaired surrogates. Escaped backslashes are matched to skip them.
  return json.includes("\\ud") ? json.replace(/(\\\\)|\\ud[89a-f]../g, (_, backslash?: string) => backslash ?? "\ufffd") : json;
}

/** JNI's modified UTF-8 differs from the engine's outside ASCII. */
const ascii = (json: string): string =>
  json.replace(/[\u007f-\uffff]+/g, (run) => escape(run).replaceAll("%", "\\u00").replaceAll("\\u00u", "\\u"));

/** Performs an operation and returns its value. It throws the native side's error. */
export function ask<T = void>(request: { readonly op: string; readonly [field: string]: unknown }): T {
  const [all, total] = [parts, size];
  [parts, size] = [[], 0];
  const json = ascii(stringify(request));
  const text = all.length === 0 ? __host(json) : __host(json, joined(all, total));
  if (text === "{}") return undefined as T;
  const reply = JSON.parse(text) as { value?: T; error?: HostFault };
  if (reply.error) throw errorOf(reply.error);
  if (text.includes('"$b"')) resolveBytes(reply);
  return (reply.value ?? undefined) as T;
}

/** quickjs-kt passes a typed array's whole buffer, so this one has the exact size. It is never empty. */
function joined(all: readonly Uint8Array[], total: number): Int8Array {
  const bytes = new Uint8Array(total || 1);
  let at = 0;
  for (const part of all) {
    bytes.set(part, at);
    at += part.length;
  }
  return new Int8Array(bytes.buffer);
}

/** Replaces the references in a reply with bytes, each in a buffer of its own. */
function resolveBytes(reply: object): void {
  let whole: Uint8Array | undefined;
  const bytesAt = ([offset, length]: [number, number]): Uint8Array => {
    if (length === 0) return new Uint8Array();
    if (!whole) {
      const given = __hostBytes();
      whole = ArrayBuffer.isView(given) ? new Uint8Array(given.buffer, given.byteOffset, given.byteLength) : new Uint8Array(given);
    }
    return length === whole.buffer.byteLength ? whole : whole.slice(offset, offset + length);
  };
  const visit = (parent: Record<string | number, unknown>, key: string | number): void => {
    const value = parent[key] as Record<string | number, unknown>;
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) if (typeof value[i] === "object" && value[i] !== null) visit(value, i);
    } else if (value.$b) {
      parent[key] = bytesAt(value.$b as [number, number]);
    } else {
      for (const name in value) if (typeof value[name] === "object" && value[name] !== null) visit(value, name);
    }
  };
  visit({ reply }, "reply");
}

/** Writes an internal fault to the platform's log. It never throws. */
export function log(fault: unknown): void {
  try {
    const message = `${String(fault)}\n${(fault as Error | undefined)?.stack ?? ""}`.trim().slice(0, 4_000);
    __host(ascii(stringify({ op: "log", message }))); // not by ask, which would take the side buffer of a value that is being encoded
  } catch {
    // There is nowhere else to report it.
  }
}
