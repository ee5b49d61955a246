import { useState, type ReactNode } from "react";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";

/** Keeps the browser from translating a code. React and Preact give this attribute different types. */
export const untranslated: object = { translate: "no" };

/** Shows a code to copy or type. `children` are further buttons. */
export function CodeText({ code, children }: { code: string; children?: ReactNode }) {
  const [outcome, setOutcome] = useState("");
  const copy = async () => navigator.clipboard.writeText(code);
  return (
    <div className="code-text">
      <code dir="ltr" {...untranslated}>
        {code}
      </code>
      <div>
        <button
          className="button plain small"
          onClick={() =>
            copy().then(
              () => setOutcome(t("Copied")),
              () => setOutcome(t("Couldn’t copy")),
            )
          }
        >
          <Icon name="copy" />
          {t("Copy")}
        </button>
        {children}
        <small role="status">{outcome}</small>
      </div>
    </div>
  );
}
