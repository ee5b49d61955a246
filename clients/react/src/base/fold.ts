/** The letters that Unicode does not decompose, and what people type instead. */
const letters: Record<string, string> = {
  æ: "ae",
  œ: "oe",
  þ: "th",
  ß: "ss",
  ð: "d",
  đ: "d",
  ħ: "h",
  ı: "i",
  ł: "l",
  ø: "o",
  ŧ: "t",
  ŋ: "n",
  ə: "e",
  ς: "σ",
  ى: "ي",
  ی: "ي",
  ک: "ك",
  ة: "ه",
};

const optional = /[\u0300-\u036f]|[\u0591-\u05c7]|\u0640|[\u064b-\u065f]|\u0670|\p{Default_Ignorable_Code_Point}/gu;

/** fold removes case, accents and apostrophes for a search, much as the server's user search does. */
export function fold(text: string): string {
  return text
    .replace(/['`´‘’ʻʼ]/g, "")
    .normalize("NFKD")
    .toLowerCase()
    .replace(/[\s\p{Pd}]+/gu, " ")
    .replace(optional, "")
    .replace(/[^ -~]/g, (c) => letters[c] ?? c)
    .trim();
}

/** Reports whether a name contains every word of a folded query, in any order. */
export function hasWords(name: string, query: string): boolean {
  const folded = fold(name);
  return query.split(" ").every((word) => folded.includes(word));
}
