// Records as JSON text; see docs/internals/format/client-sqlite.md. Only the few fields that JSON cannot hold are
// converted, because a replacer or a reviver costs a call for every field, which is slow in an interpreter.
import type { ConversationRecord, DraftRecord, LaneRecord, MessageRecord, MetaRecord } from "../store.js";

/** Makes it a compile error to add a bigint or bytes to a record without converting them here. */
type Plain<T> = T extends bigint | Uint8Array | Date ? never : T extends object ? { [K in keyof T]: Plain<T[K]> } : T;

/** What SQLite or a bridge may alter when it converts between UTF-8 and UTF-16. */
const fragile = /[\ud800-\udfff\ufffe\uffff]/g;

/** Returns JSON without NUL or surrogates. */
export function toJson<T>(value: T & Plain<T>): string {
  let text = JSON.stringify(value);
  if (text.includes("null"))
    text = JSON.stringify(value, (_, v: unknown) => (typeof v === "number" && !Number.isFinite(v) ? { $number: String(v) } : v));
  return text.replace(fragile, (c) => "\\u" + c.charCodeAt(0).toString(16));
}

function fromJson(text: string): unknown {
  if (!text.includes('{"$number":')) return JSON.parse(text);
  return JSON.parse(text, (_, v: { $number?: string }) => (v.$number === undefined ? v : Number(v.$number)));
}

function toLatin1(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 4096) text += String.fromCharCode.apply(null, bytes.subarray(i, i + 4096) as unknown as number[]);
  return text;
}

function fromLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

type Fields = Record<string, unknown>;

const plainMessage = (m: MessageRecord | DraftRecord) => ({ ...m, stream: String(m.stream), data: m.data && toLatin1(m.data) });

function reviveMessage(fields: unknown): unknown {
  const m = fields as Fields;
  m["stream"] = BigInt(m["stream"] as string);
  if (m["data"] !== undefined) m["data"] = fromLatin1(m["data"] as string);
  return m;
}

export const encodeMessage = (m: MessageRecord): string => toJson(plainMessage(m));
export const decodeMessage = (text: string): MessageRecord => reviveMessage(fromJson(text)) as MessageRecord;

export const encodeDraft = (d: DraftRecord): string => toJson(plainMessage(d));
export const decodeDraft = (text: string): DraftRecord => reviveMessage(fromJson(text)) as DraftRecord;

export const encodeLane = (l: LaneRecord): string => toJson({ ...l, stream: String(l.stream) });
export const decodeLane = (text: string): LaneRecord => reviveMessage(fromJson(text)) as LaneRecord;

export function encodeConversation(v: ConversationRecord): string {
  return toJson({ ...v, incarnation: String(v.incarnation), preview: v.preview && plainMessage(v.preview) });
}

export function decodeConversation(text: string): ConversationRecord {
  const v = fromJson(text) as Fields;
  v["incarnation"] = BigInt(v["incarnation"] as string);
  if (v["preview"]) reviveMessage(v["preview"]);
  return v as unknown as ConversationRecord;
}

export function encodeMeta(m: MetaRecord): string {
  return toJson({
    ...m,
    incarnation: String(m.incarnation),
    cursor: toLatin1(m.cursor),
    stream: String(m.stream),
    streams: m.streams.map(String),
  });
}

export function decodeMeta(text: string): MetaRecord {
  const m = fromJson(text) as Omit<MetaRecord, "incarnation" | "cursor" | "stream" | "streams"> & {
    incarnation: string;
    cursor: string;
    stream: string;
    streams: string[];
  };
  return {
    ...m,
    incarnation: BigInt(m.incarnation),
    cursor: fromLatin1(m.cursor),
    stream: BigInt(m.stream),
    streams: m.streams.map((s) => BigInt(s)),
  };
}
