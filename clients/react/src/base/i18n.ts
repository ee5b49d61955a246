// Translation. A page has one language at a time. It is only ever set in the browser, so
// requests that share a server process cannot affect each other.
import { createElement, Fragment, useEffect, useState, type ReactNode } from "react";
import { catalogs, type Translations } from "../locales/index.ts";

interface Language {
  /** The locale of dates and numbers, or undefined for the system's. */
  readonly locale: string | undefined;
  /** The language of the texts: English if there are no translations for the locale. */
  readonly lang: string;
  readonly dir: "ltr" | "rtl";
  readonly texts: Translations;
}

const rightToLeft = new Set(["ar", "ckb", "dv", "fa", "he", "ps", "sd", "ug", "ur", "yi"]);
const listeners = new Set<() => void>();
let current: Language = { locale: undefined, lang: "en", dir: "ltr", texts: {} };
let requests = 0;
let productName = "Parley";

/** Replaces the word "Parley" in every text, in any language. */
export function setProductName(name: string): void {
  productName = name;
}

export const language = (): Language => current;

/** Loads the catalog of a locale and switches to it. `extra` texts win over the catalog. Texts stay English if it cannot be loaded. */
export async function setLanguage(wanted: string | undefined, extra?: Translations | Promise<Translations | undefined>): Promise<void> {
  const request = ++requests;
  const locale = canonical(wanted);
  const base = locale?.split("-")[0] ?? "en";
  const [catalog, overrides] = await Promise.all([
    catalogs
      .get(base)?.()
      .then(
        (module) => module.default,
        () => undefined,
      ),
    extra,
  ]);
  if (request !== requests) return;
  const lang = catalog || overrides ? base : "en";
  current = { locale, lang, dir: rightToLeft.has(lang) ? "rtl" : "ltr", texts: { ...catalog, ...overrides } };
  for (const listener of listeners) listener();
}

function canonical(locale: string | undefined): string | undefined {
  try {
    return Intl.getCanonicalLocales(locale)[0];
  } catch {
    return undefined; // some systems report names such as "en-US@posix"
  }
}

/** Renders the component again when the language changes. */
export function useLanguage(): Language {
  const [, setSeen] = useState(current);
  useEffect(() => {
    const update = () => setSeen(current);
    update();
    listeners.add(update);
    return () => {
      listeners.delete(update);
    };
  }, []);
  return current;
}

/** Returns a function that makes a value, such as an Intl formatter, once for each language. */
export function perLocale<T>(make: (locale: string | undefined) => T): () => T {
  let made: { for: Language; value: T } | undefined;
  return () => (made = made?.for === current ? made : { for: current, value: make(current.locale) }).value;
}

const numbers = perLocale((locale) => new Intl.NumberFormat(locale));
const lists = perLocale(() => new Intl.ListFormat(current.lang === "en" ? "en-GB" : current.locale)); // en-GB has no comma before "and"
const shortLists = perLocale(() => new Intl.ListFormat(current.lang === "en" ? "en" : current.locale, { style: "narrow" }));
const plurals = perLocale(() => (Intl.PluralRules ? new Intl.PluralRules(current.lang) : undefined)); // Hermes has none

export const formatNumber = (n: number): string => numbers().format(n);

/** Formats the number on a badge, which has room for three digits. */
export const formatBadge = (n: number): string => (n > 999 ? `${formatNumber(999)}+` : formatNumber(n));

/** Joins names as a sentence does: "ann, bob and cem". A short list has no "and" in English. */
export function formatList(names: readonly string[], short = false): string {
  const isolated = names.map(isolate);
  if (!Intl.ListFormat) return isolated.join(current.lang === "ar" ? "، " : ", "); // Hermes has none
  return (short ? shortLists : lists)().format(isolated);
}

/** Converts a horizontal step or distance between "to the right" and "in reading direction". */
export const mirror = (x: number): number => (current.dir === "rtl" ? -x : x);

export const rightToLeftText = /[\u0590-\u08ff\u200f\u202b\u202e\u2067\ufb1d-\ufdff\ufe70-\ufefc]/;

/** Keeps a name from reordering the sentence around it, as `<bdi>` does. Text that is all left-to-right needs no marks. */
const isolate = (text: string): string => (current.dir === "rtl" || rightToLeftText.test(text) ? `\u2068${text}\u2069` : text);

/** Returns the pieces of a translated text, with the values in place of their names. */
function pieces<T>(english: string, values: Readonly<Record<string, T>>): (string | T)[] {
  const count = Number(values.count);
  const found = Object.hasOwn(current.texts, english) ? current.texts[english] : undefined;
  const [one, other = one] = english.replace(/#\w+$/, "").split("|") as [string, string?];
  const text =
    typeof found === "object"
      ? (found[plurals()?.select(count) ?? (count === 1 ? "one" : "other")] ?? found.other)
      : (found ?? (count === 1 ? one : other));
  return text.split(/\{(\w+)\}/).map((piece, i) => {
    if (i % 2 === 0) return piece.replaceAll("Parley", () => productName);
    const value = Object.hasOwn(values, piece) ? values[piece]! : `{${piece}}`;
    return typeof value === "number" ? formatNumber(value) : typeof value === "string" ? isolate(value) : value;
  });
}

/**
 * Translates a text: `t("Hello, {name}", { name })`. A plural has both English forms and a
 * `count`: `t("{count} member|{count} members", { count })`. Call it when the text is needed, not at import.
 * A suffix such as `#noun` is not shown: it separates texts that are the same only in English.
 */
export function t(english: string, values: Readonly<Record<string, string | number>> = {}): string {
  const text = pieces(english, values).join("");
  // dir="auto" would take the direction from a leading name, even an isolated one.
  return text.startsWith("\u2068") ? (current.dir === "rtl" ? "\u200f" : "\u200e") + text : text;
}

/** Like `t`, with elements among the values. */
export const rich = (english: string, values: Readonly<Record<string, ReactNode>>): ReactNode =>
  createElement(Fragment, null, ...pieces(english, values));
