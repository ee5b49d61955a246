// The card of a tool call, and the text that stands for it. docs/features/assistant-tools.md specifies both.
import type { Operations } from "../operations.gen.js";

export type ToolState = "waiting" | "running" | "done" | "failed" | "denied" | "superseded" | "expired" | "unknown";

/** Values are JSON text, so that no nesting limit applies and readers get the characters that were written. */
export type ToolCard = {
  type: "parley.tool";
  id: string;
  tool: string;
  state: ToolState;
  /** The sequence of the question, whose author alone can approve. A name would outlast that user's erasure. */
  question: number;
  /** The reply that made the call, the length of its text at that time, and the model's step. */
  reply: number;
  at: number;
  step: number;
  /** Absent if it is too large. So is `output`. */
  input?: string;
  output?: string;
  error?: string;
  /** The input before the tool's schema transformed it. The AI SDK checks that it still yields `input`. */
  raw?: string;
};

/** A card, and the sequence of its message. */
export interface Call {
  seq: number;
  card: ToolCard;
}

const cardMax = 12_288;
/** Leaves space for a card's other fields, and for an error. */
const inputMax = 8_192;
const errorMax = 400;

const statuses: Record<ToolState, string> = {
  waiting: 'needs approval. Reply to this message with "approve" or "deny".',
  running: "is running.",
  done: "is done.",
  failed: "failed.",
  denied: "was denied.",
  superseded: "did not run, because a new message came instead of a decision.",
  expired: "expired without running.",
  unknown: "was interrupted. It may or may not have run.",
};

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
const escape = (text: string) => text.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

const invisible = String.raw`\p{C}\p{Z}\p{Default_Ignorable_Code_Point}`;
const letter = String.raw`(?![${invisible}])[\p{L}\p{M}]`;
const emoji = String.raw`[\p{Extended_Pictographic}\p{Emoji_Modifier}]`;
/** Invisible characters where ordinary text has them. Each needs a visible neighbour, so none of this matches a run. */
const ordinary = [
  String.raw`(?<=${letter})(?<![a-zA-Z])[\u200c\u200d](?![${invisible}](?<! ))`, // Persian and Indic words
  String.raw`(?<=${letter})[\u200c\u200d](?![a-zA-Z])(?=${letter})`, // their suffix on a Latin word
  String.raw`(?<=${emoji}\ufe0f?)\u200d(?=${emoji})`,
  String.raw`(?<=${emoji})[\ufe0e\ufe0f]`,
  String.raw`(?<=[\d#*])\ufe0f(?=\u20e3)`, // a keycap
  // The flags of England, Scotland and Wales. Other tags can spell any text.
  String.raw`\u{1f3f4}\u{e0067}\u{e0062}(?:\u{e0065}\u{e006e}\u{e0067}|\u{e0073}\u{e0063}\u{e0074}|\u{e0077}\u{e006c}\u{e0073})\u{e007f}`,
  String.raw`(?<![${invisible}])[\u00a0\u202f\u3000](?![${invisible}])`,
];
const suspect = new RegExp(`(${ordinary.join("|")})|\`{2,}|(?![ \\n])[${invisible}]`, "gu");

/** Returns JSON in which no character hides or reorders content, and none ends a block of code. */
export const show = (value: unknown): string =>
  (JSON.stringify(value, null, 2) ?? "null").replace(suspect, (found, kept?: string) => kept ?? escape(found));

export const fitsInput = ({ input, raw }: Pick<ToolCard, "input" | "raw">): boolean => encode([input, raw]).length <= inputMax;

/** Returns a name that fits a card and has no formatting. The model can call a tool by any name. */
export const toolName = (name: string): string => name.replace(/[^\w.:/-]/g, "_").slice(0, 128);

export function textOf({ tool, state, input }: ToolCard): string {
  return `The tool \`${tool}\` ${statuses[state]}\n${input ? `\`\`\`\n${input}\n\`\`\`` : "Its input is too large to show."}`;
}

/** Returns the digest of what a user approves. It goes into the message's metadata, which no edit can change. */
export async function digestOf({ id, tool, question, input }: ToolCard): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", encode([id, tool, question, input]));
  return btoa(String.fromCharCode(...new Uint8Array(digest)));
}

/** Returns a changed card that is within the limit. */
export function changed(card: ToolCard, change: Partial<ToolCard>): ToolCard {
  const next = { ...card, ...change };
  if (next.error) next.error = next.error.slice(0, errorMax).replace(/\p{Surrogate}/gu, "\ufffd");
  if (encode(next).length > cardMax) delete next.output;
  return next;
}

/** Edits the message of a call. */
export async function update(api: Operations, conversation: string, call: Call, change: Partial<ToolCard>): Promise<void> {
  const card = changed(call.card, change);
  await api.editAnyMessage(conversation, call.seq, { text: textOf(card), card });
  call.card = card;
}
