// Encodes the requests of mls.wasm and decodes its responses, as clients/mls/crate/src/abi.rs describes them.
import { fromHex, toHex } from "../wire/bytes.js";
import { CODES, MlsError } from "./mls-errors.js";
import type { Bytes, Leaf } from "./mls-types.js";

/** The module's exports, or what a host provides in their place. */
export interface Exports {
  memory: { readonly buffer: ArrayBuffer };
  reserve(size: number): number;
  run(): number;
  close?(): void;
}

type Field = Uint8Array | string | number;

export const EMPTY = new Uint8Array();
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The encoded names of the operations. */
const ops: Record<string, Uint8Array> = {};

const sizeOf = (field: Uint8Array | number): number => (typeof field === "number" ? 8 : field.length);

/** Reads a response in the module's memory. After its end, every field is zero or empty. */
class Fields {
  readonly #view: DataView;
  #at = 0;

  constructor(view: DataView) {
    this.#view = view;
  }

  get more(): boolean {
    return this.#at < this.#view.byteLength;
  }

  bytes(): Bytes {
    if (!this.more) return EMPTY;
    const size = this.#view.getUint32(this.#at, true);
    this.#at += 4 + size;
    return new Uint8Array(this.#view.buffer, this.#view.byteOffset + this.#at - size, size).slice();
  }

  optional(): Bytes | undefined {
    const bytes = this.bytes();
    return bytes.length > 0 ? bytes : undefined;
  }

  number(): number {
    if (!this.more) return 0;
    const size = this.#view.getUint32(this.#at, true);
    this.#at += 4 + size;
    return size > 0 ? Number(this.#view.getBigUint64(this.#at - size, true)) : 0;
  }

  hex(): string {
    return toHex(this.bytes());
  }

  text(): string {
    return decoder.decode(this.bytes());
  }

  leaf(): Leaf {
    return { userHash: this.hex(), device: this.hex(), key: this.bytes() };
  }

  list<T>(item: () => T): T[] {
    return Array.from({ length: this.number() }, item);
  }
}

/** Runs one operation. The result is valid until the next call. */
export type Call = (op: string, scope: string, now?: number, args?: readonly Field[]) => Fields;

/** Returns the function that calls an instance. After a trap, every call throws. */
export function bind(instance: Exports): Call {
  let trap: MlsError | undefined;
  return (op, scope, now = 0, args = []) => {
    if (trap) throw trap;
    const fields = [
      (ops[op] ??= encoder.encode(op)),
      fromHex(scope),
      Math.max(now, 0),
      ...args.map((a) => (typeof a === "string" ? encoder.encode(a) : a)),
    ];
    const { memory } = instance;
    let at: number;
    try {
      at = instance.reserve(fields.reduce<number>((size, field) => size + 4 + sizeOf(field), 0)) >>> 0;
      const view = new DataView(memory.buffer);
      const bytes = new Uint8Array(memory.buffer);
      for (const field of fields) {
        view.setUint32(at, sizeOf(field), true);
        if (typeof field === "number") view.setBigUint64(at + 4, BigInt(Math.trunc(field)), true);
        else bytes.set(field, at + 4);
        at += 4 + sizeOf(field);
      }
      at = instance.run() >>> 0;
    } catch (cause) {
      throw (trap = new MlsError("trap", `the MLS module trapped in ${op}`, { cause }));
    }
    const head = new DataView(memory.buffer, at, 5);
    const body = new DataView(memory.buffer, at + 5, head.getUint32(0, true) - 1);
    const code = CODES[head.getUint8(4) - 1];
    if (code) throw new MlsError(code, decoder.decode(new Uint8Array(memory.buffer, at + 5, body.byteLength)));
    return new Fields(body);
  };
}
