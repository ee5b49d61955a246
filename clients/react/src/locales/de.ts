// German. This is a machine translation.
import type { Translations } from "../i18n.ts";

export default {
  "Back to chats": "Zurück zu den Chats",
  "Close": "Schließen",
  "Cancel": "Abbrechen",
  "{count} follower|{count} followers": { one: "{count} Abonnent", other: "{count} Abonnenten" },
} satisfies Translations;
