import { useState } from "preact/hooks";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { explain } from "./explain.ts";

/** LoginButton runs a login, and shows why it or an earlier one failed. */
export function LoginButton({ logIn, failure }: { logIn: () => Promise<void>; failure?: unknown }) {
  const [error, setError] = useState(failure);
  const [busy, setBusy] = useState(false);
  const click = () => {
    setBusy(true);
    setError(undefined);
    void logIn()
      .catch(setError)
      .finally(() => setBusy(false));
  };
  return (
    <>
      {error !== undefined && (
        <p class="error-text" role="alert">
          {explain(error)}
        </p>
      )}
      <button class="button primary wide" disabled={busy} onClick={click}>
        {busy ? t("Logging in…") : t("Log in")}
      </button>
    </>
  );
}
