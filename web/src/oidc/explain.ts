import { t } from "@parleychat/react/src/base/i18n.ts";
import { LoginFailure } from "./failure.ts";

/** Returns the sentence that a user sees for an error. */
export function explain(error: unknown): string {
  const { reason, message: detail } = error instanceof LoginFailure ? error : new LoginFailure("unreachable");
  switch (reason) {
    case "denied":
      return t("The login was cancelled or denied.");
    case "refused":
      return t("The login provider refused the login: {detail}", { detail });
    case "expired":
      return t("The login has expired. Please log in again.");
    case "state":
      return t("This login was not started in this tab, or was already used. Please log in again.");
    case "unreachable":
      return t("Can’t reach the login provider. Try again in a moment.");
    case "invalid":
      return t("The login provider’s response is not valid: {detail}", { detail });
    case "insecure":
      return t("Logging in needs HTTPS. Open this page at its https:// address.");
  }
}
