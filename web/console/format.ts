import type { Content, Conversation } from "./types.ts";

const dates = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });
const numbers = new Intl.NumberFormat(undefined, { maximumFractionDigits: 1 });

export const date = (iso?: string): string => (iso && !iso.startsWith("0001") ? dates.format(new Date(iso)) : "–");

export const number = (n: number): string => numbers.format(n);

export const count = (n: number, noun: string): string => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

export function duration(seconds: number): string {
  if (seconds < 120) return `${number(seconds)} s`;
  return seconds < 7200 ? `${number(seconds / 60)} min` : `${number(seconds / 3600)} h`;
}

export function bytes(n: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), 4);
  return `${number(n / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** Returns a field of a card as text, whatever its sender has put there. */
export const textOf = (value: unknown): string => (typeof value === "string" ? value : (JSON.stringify(value ?? undefined) ?? ""));

export const kinds = { direct: "Direct", group: "Group", channel: "Channel" };

const nounOf = (c: Conversation): string => (c.backend_owned && c.kind === "group" ? "chat" : c.kind);

export const kindOf = (c: Conversation): string => (c.backend_owned ? `Backend’s ${nounOf(c)}` : kinds[c.kind]);

export function titleOf(c: Conversation): string {
  return c.kind === "direct"
    ? c.members.map((m) => m.name || m.user || "erased user").join(" and ") || "Direct conversation"
    : c.title || `Untitled ${nounOf(c)}`;
}

export const attachments: Partial<Record<Content["kind"], string>> = { image: "Image", video: "Video", audio: "Audio", document: "File" };

/** Returns what a message says, and a note on what the console cannot show. */
export function contentOf({ kind, text = "", caption, files = [] }: Content): { text: string; note?: string } {
  if (kind === "text") return { text };
  if (kind === "ciphertext") return { text: "", note: "End-to-end encrypted" };
  return { text: [caption, ...files.map((file) => file.name)].filter(Boolean).join("\n"), note: attachments[kind] ?? kind };
}
