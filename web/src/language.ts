import { language, setLanguage } from "@parleychat/react/src/base/i18n.ts";
import type { Translations } from "@parleychat/react/src/locales/index.ts";

/** The texts that only the messenger uses, by language. */
const catalogs = new Map<string, () => Promise<{ default: Translations }>>([
  ["ar", () => import("./locales/ar.ts")],
  ["de", () => import("./locales/de.ts")],
  ["es", () => import("./locales/es.ts")],
]);

/** followLanguage shows the page in the browser's language. */
export async function followLanguage(): Promise<void> {
  const own = catalogs
    .get(navigator.language.split("-")[0]!)?.()
    .then(
      (module) => module.default,
      () => undefined,
    );
  await setLanguage(navigator.language, own);
  const { lang, dir } = language();
  Object.assign(document.documentElement, { lang, dir });
}
