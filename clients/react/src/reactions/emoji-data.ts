// Emoji with their names and keywords, from Emojibase. Each language is about 100 KB compressed, and is fetched at first use.
import { fold } from "../base/fold.ts";
import { kept } from "../base/kept.ts";

interface Entry {
  readonly emoji: string;
  readonly label: string;
  readonly tags?: readonly string[];
  readonly group?: number;
  readonly order?: number;
  readonly version: number;
  readonly tone?: number | readonly number[];
  readonly skins?: readonly Entry[];
}

export interface Emoji {
  readonly name: string;
  readonly group: number;
  /** The emoji without a skin tone, and then with each of the five if it has them. */
  readonly tones: readonly string[];
  /** The folded name and keywords, with a space before each word. */
  readonly words: string;
}

const sources: Record<string, () => Promise<{ default: unknown }>> = {
  de: () => import("emojibase-data/de/data.json"),
  en: () => import("emojibase-data/en/data.json"),
  es: () => import("emojibase-data/es/data.json"),
};
const components = 2; // the group of hair styles and skin tones
const everywhere = 12; // the Emoji version that every supported system has
const loaded = new Map<string, readonly Emoji[]>();

/** A hand for each index of `tones`. */
export const hands = ["✋", "✋🏻", "✋🏼", "✋🏽", "✋🏾", "✋🏿"];

/** Returns the index of the skin tone that the user chose in the picker. */
export const chosenTone = (): number => Math.max(0, hands.indexOf(kept.get("skin-tone") ?? ""));

/** Returns the emoji that this device can draw, named in the locale's language or in English. */
export async function loadEmoji(locale: string): Promise<readonly Emoji[]> {
  const language = Object.keys(sources).find((l) => l === locale.split("-")[0]) ?? "en";
  if (!loaded.has(language)) {
    const entries = (await sources[language]!()).default as readonly Entry[];
    const listed = entries.filter((e) => e.group !== undefined && e.group !== components).sort((a, b) => a.order! - b.order!);
    const newest = newestDrawn(listed);
    loaded.set(
      language,
      listed
        .filter((e) => e.version <= newest)
        .map((e) => ({
          name: e.label,
          group: e.group!,
          tones: [e, ...(e.skins ?? []).filter((s) => typeof s.tone === "number" && s.version <= newest)].map(qualified),
          words: ` ${fold([e.label, ...(e.tags ?? [])].join(" "))}`,
        })),
    );
  }
  return loaded.get(language)!;
}

/** Drops the variation selectors that keyboards omit. Reactions are counted together only if their text is equal. */
const qualified = (e: Entry): string => e.emoji.replace(/(\p{Emoji_Presentation})\uFE0F/gu, "$1");

/** Returns the newest Emoji version that the system's font has: one whose first emoji is drawn as one glyph, in colour. */
function newestDrawn(entries: readonly Entry[]): number {
  const size = 16;
  const pen = Object.assign(document.createElement("canvas"), { width: size, height: size }).getContext("2d", { willReadFrequently: true });
  if (!pen) return everywhere;
  pen.font = `${size}px "Apple Color Emoji", "Segoe UI Emoji", "Noto Color Emoji", sans-serif`;
  pen.textBaseline = "top";
  const versions = [...new Set(entries.map((e) => e.version))].filter((v) => v > everywhere).sort((a, b) => b - a);
  return (
    versions.find((version) => {
      const { emoji } = entries.find((e) => e.version === version)!;
      pen.clearRect(0, 0, size, size);
      pen.fillText(emoji, 0, 0);
      const coloured = pen.getImageData(0, 0, size, size).data.some((value, i) => i % 4 < 3 && value > 32);
      return coloured && pen.measureText(emoji).width < 1.8 * size;
    }) ?? everywhere
  );
}

/**
 * Returns the emoji with a word that starts with each word of the query. Exact names come first, and then whole words.
 * Among equals, a name that starts with the query comes first.
 */
export function searchEmoji(all: readonly Emoji[], query: string): Emoji[] {
  const sought = fold(query);
  const words = sought.split(" ");
  const rank = (e: Emoji) => {
    if (fold(e.name) === sought) return 0;
    const wholeWord = `${e.words} `.includes(` ${sought} `);
    const startsName = e.words.startsWith(` ${sought}`);
    return (wholeWord ? 1 : 3) + (startsName ? 0 : 1);
  };
  return all
    .filter((e) => words.every((w) => e.words.includes(` ${w}`)))
    .map((e) => ({ e, rank: rank(e) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ e }) => e);
}
