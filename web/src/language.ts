import { language, setLanguage, setProductName } from "@parleychat/react/src/i18n.ts";
import { appName } from "./settings.ts";

/** followLanguage shows the page in the browser's language. */
export async function followLanguage(): Promise<void> {
  setProductName(appName);
  await setLanguage(navigator.language);
  const { lang, dir } = language();
  Object.assign(document.documentElement, { lang, dir });
}
