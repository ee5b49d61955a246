import type { Translations } from "../base/i18n.ts";

/** The catalogs by language. Each is fetched when it is first used. */
export const catalogs = new Map<string, () => Promise<{ default: Translations }>>([
  ["ar", () => import("./ar.ts")],
  ["de", () => import("./de.ts")],
  ["es", () => import("./es.ts")],
]);
