// Checks the values that would lose their meaning as text or JSON. The server checks the others, and names the field.
import { ParleyError } from "./error.js";

const warned = new Set<string>();
const warnedMax = 256;

/** Logs a likely mistake once. */
export function warn(message: string): void {
  if (warned.has(message)) return;
  if (warned.size >= warnedMax) warned.clear();
  warned.add(message);
  console.warn(`Parley: ${message}`);
}

/** Returns the name of a built-in type. Unlike instanceof, it works for the objects of a test runner's sandbox. */
export const tagOf = (value: unknown) => Object.prototype.toString.call(value).slice(8, -1);

function typeOf(value: unknown): string {
  if (value === null || typeof value === "number") return String(value);
  if (value === "") return "an empty string";
  if (tagOf(value) === "Date" && Number.isNaN(Number(value))) return "an invalid Date";
  return typeof value === "object" ? value.constructor?.name || tagOf(value) : typeof value;
}

/** Returns the error for a value. It quotes no string, which could be a secret. */
export function wrong(name: string, expected: string, value: unknown): ParleyError {
  return new ParleyError("bad_request", `${name}: expected ${expected}, got ${typeOf(value)}`);
}

/** Reports whether a value's content is in its fields, unlike that of a stream, a promise or a collection. */
function isRecord(value: unknown): value is object {
  const has = (method: string | symbol) => typeof Reflect.get(value as object, method) === "function";
  return tagOf(value) === "Object" && ![Symbol.iterator, Symbol.asyncIterator, "then", "pipe"].some(has);
}

/** Returns an object of arguments, which is empty if it is unset. With `known`, it warns of any other field. */
export function fieldsOf<Fields extends object>(name: string, value: Fields | null | undefined, known?: string[]): Fields {
  const fields = value ?? {};
  if (!isRecord(fields)) throw wrong(name, "an object", value);
  for (const field of Object.keys(fields)) {
    if (known && !known.includes(field)) warn(`${name}: unknown field "${field}"; the known ones are ${known.join(", ")}`);
  }
  return fields as Fields;
}

/** Returns the text of a string, an integer, or an object that defines its text, such as a database's ID. */
export function textOf(name: string, value: unknown): string {
  if (typeof value === "string" || typeof value === "bigint" || Number.isSafeInteger(value)) return String(value);
  const text = isRecord(value) ? value.toString?.() : undefined;
  if (typeof text !== "string" || text.startsWith("[object ")) throw wrong(name, "a string or an integer", value);
  warn(`${name}: the ${typeOf(value)} is sent as its toString(); pass a string`);
  return text;
}

/** Returns a number that is not negative, also from a string such as an environment variable. */
export function numberOf(name: string, value: unknown): number {
  const number = typeof value === "string" && value.trim() ? Number(value) : value;
  if (typeof number !== "number" || !(number >= 0)) throw wrong(name, "a number that is not negative", value);
  return number;
}

function isJson(value: unknown): boolean {
  if (typeof value === "object") return value === null || Array.isArray(value) || isRecord(value);
  return Number.isFinite(value) || ["string", "boolean", "undefined"].includes(typeof value);
}

/** Returns the JSON of an object, in which a field that is null counts as unset. Nested objects keep their nulls. */
export function jsonOf(name: string, fields: object): string {
  const paths = new Map<unknown, string>();
  function check(this: Record<string, unknown>, key: string, value: unknown): unknown {
    const parent = paths.get(this);
    const path = parent ? `${parent}.${key}` : name;
    if (!isJson(value) || (value === null && tagOf(this[key]) === "Date")) throw wrong(path, "a JSON value", this[key]);
    if (typeof value === "object") paths.set(value, path);
    return value === null && parent === name ? undefined : value;
  }
  try {
    return JSON.stringify(fields, check);
  } catch (error) {
    throw error instanceof ParleyError ? error : new ParleyError("bad_request", `${name} cannot be written as JSON: ${String(error)}`);
  }
}
