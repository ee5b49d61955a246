import { language, setLanguage } from "@parleychat/react/src/i18n.ts";

/** followLanguage shows the page in the browser's language. */
export async function followLanguage(): Promise<void> {
  await setLanguage(navigator.language);
  const { lang, dir } = language();
  Object.assign(document.documentElement, { lang, dir });
}
