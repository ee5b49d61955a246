// Converts the values and errors of NativeApi to and from their JSON forms.
import type { Failure, Tick } from "../api.js";
import type { ConversationData } from "../core/conversation.js";
import { noEncryption, ParleyError } from "../errors.js";
import { ConversationView } from "../views.js";
import { log, side, stringify } from "./abi.js";
import type { CallError, TickRange } from "./native-types.js";

/** The fields of arguments that are dates. A test compares this with the model. */
export const dateFields = new Set(["closes", "expires", "joinedBefore", "since", "until"]);
/** The fields that cross as JSON text. */
export const jsonFields = new Set(["metadata", "card"]);

/** Returns a value as it crosses. Its bytes join the next request. */
export function encode(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return typeof value === "bigint" ? String(value) : value;
  if (Array.isArray(value)) return value.map(encode);
  if (value instanceof Date) return value.getTime();
  if (value instanceof Uint8Array) return side(value);
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) {
    const field = copy[key];
    if (typeof field === "object")
      copy[key] = jsonFields.has(key) ? stringify(field) : key === "error" ? failureOf(field as Failure) : encode(field);
    else if (typeof field === "bigint") copy[key] = String(field);
    else if (typeof field === "number" && key === "duration") copy[key] = Math.round(field * 1000);
    else if (typeof field === "number" && field % 1) copy[key] = Math.round(field); // times and estimates
  }
  if (value instanceof ConversationView) {
    copy.ticks = ticksOf(value);
    copy.tickDelivered = copy.tickRead = copy.tickExcept = copy.told = copy.amended = undefined;
  }
  return copy;
}

/** Tabulates `tick`, which can change only at the watermarks and at the ends of the exceptions. */
function ticksOf(conversation: ConversationView): TickRange[] {
  const { last, tickRead, tickDelivered, tickExcept } = conversation as unknown as ConversationData;
  const ends = [tickRead, tickDelivered, last];
  if (tickExcept) for (const [from, to] of tickExcept) ends.push(from - 1, to);
  const ticks: { from: number; to: number; tick: Tick }[] = [];
  let from = 1;
  for (const to of ends.sort((a, b) => a - b)) {
    if (to < from || to > last) continue;
    ticks.push({ from, to, tick: conversation.tick(to)! });
    from = to + 1;
  }
  return ticks;
}

/** Returns an argument as the TypeScript API takes it. */
export function decode(value: unknown): unknown {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value ?? undefined;
  if (Array.isArray(value)) return value.map(decode);
  const fields = Object.entries(value).filter(([, field]) => field !== null);
  return Object.fromEntries(fields.map(([key, field]) => [key, decodeField(key, field)]));
}

function decodeField(key: string, field: unknown): unknown {
  if (jsonFields.has(key)) return parse(field as string, key);
  if (dateFields.has(key)) return new Date(field as number);
  return key === "duration" ? (field as number) / 1000 : decode(field); // an attachment's seconds cross as milliseconds
}

export function parse(json: string, name: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    throw new ParleyError("bad_request", `${name} is not valid JSON`);
  }
}

/** The wording of the engines' own exceptions, which the SDK can quote as the cause of a failure. */
const engineWording = [
  /\b(Type|Reference|Range|Syntax|Internal|URI)Error\b/,
  /\b(of|is) undefined\b|\bundefined is not\b|: undefined$/,
  /\bnot a function\b|\[object \w+\]/,
];
const optionMissing = noEncryption().message;
const fault = "a fault in the SDK; the log has the details";

function failureOf({ code, message }: Failure): Failure {
  if (message === optionMissing) return { code, message: "encryption is turned off, or this platform cannot run it" };
  if (code === "rejected" || !engineWording.some((wording) => wording.test(message))) return { code, message };
  log(message);
  return { code, message: fault };
}

/** Returns what a call threw as it crosses. */
export function callErrorOf(e: unknown): CallError {
  if (e instanceof ParleyError)
    return { ...failureOf(e), ...(e.reason && { reason: e.reason }), ...(e.retryAfter > 0 && { retryAfter: e.retryAfter }) };
  log(e);
  return { code: "internal", message: fault };
}
