import { useEffect, useState } from "preact/hooks";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { LoginCard } from "../LoginCard.tsx";
import { LoginButton } from "./LoginButton.tsx";
import { finishLogin, startLogin, storedLogin, type OidcLogin } from "./session.ts";

/** OidcScreen finishes a login, resumes the stored one, or offers to start one. */
export function OidcScreen({ enter, left }: { enter: (login: OidcLogin) => void; left: boolean }) {
  const [outcome, setOutcome] = useState<{ failure?: unknown } | null>(null);

  useEffect(() => {
    finishLogin()
      .then((login) => login ?? storedLogin())
      .then(
        (login) => {
          if (!login) setOutcome({});
          else if (login !== "leaving") enter(login);
        },
        (failure: unknown) => setOutcome({ failure }),
      );
  }, []);

  async function logIn() {
    const login = await storedLogin(); // another tab may have logged in
    if (login) enter(login);
    else await startLogin();
  }

  return (
    <LoginCard status={!outcome ? t("Logging in…") : left ? t("You have logged out.") : t("Log in with your account.")}>
      {outcome && <LoginButton logIn={logIn} failure={outcome.failure} />}
    </LoginCard>
  );
}
