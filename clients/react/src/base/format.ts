// Times and names, as people read them.
import type { Message } from "@parleychat/client";
import { formatNumber, language, perLocale, t } from "./i18n.ts";
import { serverNow } from "./server-time.ts";

const dates = (options: Intl.DateTimeFormatOptions) => perLocale((locale) => new Intl.DateTimeFormat(locale, options));
const unpadded = dates({ hour: "numeric", minute: "2-digit" });
const padded = dates({ hour: "2-digit", minute: "2-digit" });
const clock = perLocale(() => (/^h1/.test(unpadded().resolvedOptions().hourCycle ?? "h12") ? unpadded() : padded())); // 9:40 PM, but 09:40
const weekday = dates({ weekday: "long" });
const dayAndMonth = dates({ day: "numeric", month: "long" });
const fullDay = dates({ day: "numeric", month: "long", year: "numeric" });
const short = dates({ day: "2-digit", month: "2-digit", year: "2-digit" });
const exact = dates({ dateStyle: "full", timeStyle: "medium" });

/** sentAt is the time that a message shows: the original one if it was imported. */
export const sentAt = (m: Message): number => (m.importedAt ?? m.at).getTime();

/** dayOf numbers the days of the local calendar, so that two times can be compared by day. */
export function dayOf(ms: number): number {
  const d = new Date(ms);
  return Math.floor(Date.UTC(d.getFullYear(), d.getMonth(), d.getDate()) / 86_400_000);
}

export const clockTime = (ms: number): string => clock().format(ms);
export const exactTime = (ms: number): string => exact().format(ms);

/** dayTitle is what stands between the messages of two days. */
export function dayTitle(ms: number, now = serverNow()): string {
  const ago = dayOf(now) - dayOf(ms);
  if (ago === 0) return t("Today");
  if (ago === 1) return t("Yesterday");
  if (ago > 1 && ago < 7) return weekday().format(ms);
  return new Date(ms).getFullYear() === new Date(now).getFullYear() ? dayAndMonth().format(ms) : fullDay().format(ms);
}

/** untilTime says until when something holds. */
export const untilTime = (ms: number): string => (dayOf(ms) === dayOf(serverNow())
  ? t("today, {time}", { time: clockTime(ms) })
  : t("{day}, {time}", { day: dayTitle(ms), time: clockTime(ms) }));

/** listTime is the time at the right of a conversation in the list. */
export function listTime(ms: number, now = serverNow()): string {
  if (!ms) return "";
  const ago = dayOf(now) - dayOf(ms);
  if (ago <= 0) return clock().format(ms);
  if (ago === 1) return t("Yesterday");
  if (ago < 7) return weekday().format(ms);
  return short().format(ms);
}

/** seenTime says when somebody was last here. */
export function seenTime(ms: number, now = serverNow()): string {
  const minutes = Math.floor((now - ms) / 60_000);
  if (minutes < 1) return t("last seen just now");
  if (minutes < 60) return t("last seen {count} min ago|last seen {count} min ago", { count: minutes });
  const ago = dayOf(now) - dayOf(ms);
  if (ago <= 0) return t("last seen today at {time}", { time: clockTime(ms) });
  if (ago === 1) return t("last seen yesterday at {time}", { time: clockTime(ms) });
  return t("last seen {date}", { date: short().format(ms) });
}

/** initials are up to two letters that stand for a name, whole characters each. */
export function initials(name: string): string {
  const all = name.trim().split(/[\s_.-]+/u).filter(Boolean);
  const readable = all.filter((w) => /^[\p{L}\p{N}]/u.test(w));
  const words = readable.length > 0 ? readable : all;
  const cursive = /^\p{Script=Arabic}/u.test(words[0] ?? ""); // two letters would read as a word
  const picked = words.length > 1 && !cursive ? [words[0]!, words[words.length - 1]!] : words.slice(0, 1);
  return picked.map((w) => graphemes(w)[0] ?? "").join("").toLocaleUpperCase();
}

const segmenter = typeof Intl.Segmenter === "function" ? new Intl.Segmenter() : null;

/** graphemes are the characters of a short text as its reader counts them. */
export function graphemes(text: string): string[] {
  const head = text.slice(0, 64);
  return segmenter ? Array.from(segmenter.segment(head), (s) => s.segment) : Array.from(head);
}

/** hueOf is a stable number 0..7 for a name: which of the eight colours is its own. */
export function hueOf(name: string): number {
  let h = 2166136261;
  for (let i = 0; i < name.length; i++) h = Math.imul(h ^ name.charCodeAt(i), 16777619);
  return (h ^ (h >>> 13)) >>> 0 & 7;
}

const onlyEmoji = /^[\p{Extended_Pictographic}\p{Emoji_Component}\s]+$/u;

/** fewEmoji says how many emoji a text is made of, if of 1 to 3 and of nothing else; else 0. */
export function fewEmoji(text: string): number {
  if (text.length > 40 || !/\p{Extended_Pictographic}|\p{Regional_Indicator}/u.test(text) || !onlyEmoji.test(text)) return 0;
  const n = graphemes(text).filter((g) => g.trim()).length;
  return n <= 3 ? n : 0;
}

const encoder = new TextEncoder();

/** bytesOf is how long a text is in UTF-8, as the server counts. */
export const bytesOf = (text: string): number => encoder.encode(text).length;

/** charactersOf is the length of a text in code points, as the server counts names and titles. */
export const charactersOf = (text: string): number => [...text].length;

/** sizeOf is the length of a file as people read it. */
export function sizeOf(bytes: number): string {
  if (!bytes) return "";
  const round = (n: number) => (n < 10 ? Math.max(0.1, Math.round(n * 10) / 10) : Math.round(n));
  if (bytes < 1e6) return t("{size} kB", { size: round(bytes / 1e3) });
  return bytes < 1e9 ? t("{size} MB", { size: round(bytes / 1e6) }) : t("{size} GB", { size: round(bytes / 1e9) });
}

/** sizeText counts the people in a group or channel. */
export const sizeText = (kind: string, count: number): string =>
  (kind === "channel" ? t("{count} follower|{count} followers", { count }) : t("{count} member|{count} members", { count }));

/** durationOf is a time to play, as a clock shows it. */
export function durationOf(seconds: number): string {
  const s = Math.round(seconds);
  return `${formatNumber(Math.floor(s / 60))}:${formatNumber(s % 60).padStart(2, formatNumber(0))}`;
}

/** spanText is a time of hours or days, in the form that follows "after". */
export function spanText(seconds: number): string {
  if (seconds % 86_400 === 0) return t("{count} day|{count} days#after", { count: seconds / 86_400 });
  return t("{count} hour|{count} hours#after", { count: Math.round(seconds / 3_600) });
}

/** intervalText is a number of seconds in the largest unit that divides it. */
export function intervalText(seconds: number): string {
  const units = [["day", 86_400], ["hour", 3_600], ["minute", 60]] as const;
  const [unit, size] = units.find(([, size]) => seconds % size === 0) ?? ["second", 1];
  const { lang, locale } = language();
  return (seconds / size).toLocaleString(lang === "en" ? lang : locale, { style: "unit", unit, unitDisplay: "long" });
}
