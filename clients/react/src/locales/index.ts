/**
 * Translations by their English text. `{name}` is replaced by a value. A text that depends on
 * `{count}` has one form for each plural category of the language.
 */
export type Translations = Readonly<Record<string, string | ({ readonly other: string } & Partial<Record<Intl.LDMLPluralRule, string>>)>>;

/** The catalogs by language. Each is fetched when it is first used. */
export const catalogs = new Map<string, () => Promise<{ default: Translations }>>([
  ["ar", () => import("./ar.ts")],
  ["de", () => import("./de.ts")],
  ["es", () => import("./es.ts")],
]);
