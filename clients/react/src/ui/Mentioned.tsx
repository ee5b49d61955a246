import { t } from "../base/i18n.ts";

/** Mentioned marks a conversation or a thread that has an unread mention of the user. */
export function Mentioned() {
  return (
    <span className="badge mentioned">
      @<span className="hidden-text"> {t("you were mentioned")}</span>
    </span>
  );
}
