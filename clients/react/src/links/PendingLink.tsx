import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { linkStatusText } from "./link-texts.ts";
import { LinkCard } from "./LinkCard.tsx";
import type { ComposerLink } from "./use-link-preview.ts";

/** PendingLink shows above the input which preview will be sent. Its buttons disappear when pressed, and then call `focusInput`. */
export function PendingLink({ link, focusInput }: { link: ComposerLink; focusInput: () => void }) {
  const press = (action: () => void) => () => {
    action();
    focusInput();
  };
  return (
    <div className="about" role="group" aria-label={t("Link preview")}>
      <Icon name="link" />
      {link.preview ? (
        <LinkCard link={link.preview} />
      ) : (
        <span className="link-status" role="status">
          {linkStatusText(link)}
        </span>
      )}
      {link.status === "offered" && (
        <button type="button" className="button plain small" onClick={press(link.accept)}>
          {t("Add preview")}
        </button>
      )}
      <button type="button" className="icon-button" aria-label={t("Remove link preview")} onClick={press(link.remove)}>
        <Icon name="close" />
      </button>
    </div>
  );
}
