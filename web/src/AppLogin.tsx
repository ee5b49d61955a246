import { useCallback, useEffect, useState } from "preact/hooks";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { LoginCard } from "./LoginCard.tsx";
import { appToken, forgetAppUser, LoggedOut, offlineAppLogin, type Login } from "./login.ts";
import { stalled, unreachable } from "./offline.ts";
import { signOutOfPush } from "./subscription.ts";

/** AppLogin logs in whoever is logged in at the app of `--login`, or shows the way to its login.
 * Who has just logged out here is asked first. */
export function AppLogin({ enter, left }: { enter: (login: Login) => void; left: boolean }) {
  const [why, setWhy] = useState<unknown>(null); // he is not in
  const [busy, setBusy] = useState(!left);

  const ask = useCallback(() => {
    setBusy(true);
    const pending = appToken();
    const answered = pending.then((app) => ({ app }));
    const stored = stalled().then(() => {
      const last = offlineAppLogin();
      return last ? { ...last, pending } : answered;
    });
    Promise.race([answered, stored]).then(enter, async (e: unknown) => {
      if (e instanceof LoggedOut) {
        forgetAppUser();
        void signOutOfPush();
      }
      const last = offlineAppLogin();
      if (last && await unreachable()) return enter(last);
      setWhy(e);
      setBusy(false);
    });
  }, [enter]);
  useEffect(() => {
    if (!left) ask();
  }, []);

  const page = why instanceof LoggedOut ? why.login : null;
  const text = why instanceof LoggedOut ? t("Log in to your app first.")
    : why ? t("Can’t reach your app’s login service. Try again in a moment.") : left ? t("You have logged out.") : "";
  return (
    <LoginCard status={busy ? t("Logging in…") : text}>
      {!busy && (page
        ? <a class="button primary wide" href={page}>{t("Log in")}</a>
        : <button class="button primary wide" onClick={ask}>{why ? t("Try again") : t("Log in")}</button>)}
    </LoginCard>
  );
}
