// What a parsed text consists of. People's formatting and Markdown give the same tree, so one renderer shows both.

/** A piece of a line. A string can contain line breaks. */
export type Inline =
  | string
  | { readonly type: "strong" | "em" | "s"; readonly children: readonly Inline[] }
  | { readonly type: "code"; readonly text: string }
  | { readonly type: "mention"; readonly user: string; readonly text: string }
  | Link;

/** A link to an `http:`, `https:` or `mailto:` address. */
export interface Link {
  readonly type: "link";
  readonly href: string;
  readonly children: readonly Inline[];
  /** Where the link leads, to be shown after its label. Without it, the label is the address: lay that out from left to right. */
  readonly host?: string;
}

/** The alignment of a table's column. */
export type Alignment = "left" | "center" | "right" | undefined;

/** A part of a text that starts on a new line. A list without `start` has bullets, and a table's first row is its header. */
export type Block =
  | { readonly type: "paragraph"; readonly children: readonly Inline[] }
  | { readonly type: "heading"; readonly level: number; readonly children: readonly Inline[] }
  | { readonly type: "pre"; readonly text: string; readonly language: string }
  | { readonly type: "quote"; readonly blocks: readonly Block[] }
  | { readonly type: "list"; readonly start?: number; readonly items: readonly (readonly Block[])[] }
  | { readonly type: "table"; readonly align: readonly Alignment[]; readonly rows: readonly (readonly (readonly Inline[])[])[] }
  | { readonly type: "rule" };

/** A user whom a text can mention, by name or by ID. */
export interface Mentionable {
  readonly user: string;
  readonly name: string;
}

/** The options of `parseText`. */
export interface TextOptions {
  /** The users whose mentions to find. */
  readonly people?: readonly Mentionable[];
}

/** Returns the characters that these pieces show. */
export function textOf(inlines: readonly Inline[]): string {
  return inlines.map((piece) => (typeof piece === "string" ? piece : "text" in piece ? piece.text : textOf(piece.children))).join("");
}

/** Joins neighbouring strings, and drops empty ones. */
export function joined(inlines: readonly Inline[]): Inline[] {
  const out: Inline[] = [];
  for (const piece of inlines) {
    const last = out[out.length - 1];
    if (typeof piece === "string" && typeof last === "string") out[out.length - 1] = last + piece;
    else if (piece !== "") out.push(piece);
  }
  return out;
}
