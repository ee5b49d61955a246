import { useState } from "preact/hooks";
import type { Failure, FailureCode } from "@parleychat/client";
import { Icon } from "@parleychat/react/src/ui/Icon.tsx";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { nameOf, subjectOf, type Login } from "./login.ts";
import { oidc } from "./oidc/load.ts";

type Way = "login" | "reload" | "leave" | "erase";

const reasons = (): Partial<Record<FailureCode, { title: string; text: string; ways: Way[] }>> => ({
  revoked: { title: t("This device was logged out"), text: t("Your session was ended remotely. Log in again to continue."), ways: ["leave"] },
  bad_token: { title: t("Please log in again"), text: t("Your session has expired. Unsent messages are saved and will be sent after you log in."), ways: ["login", "leave"] },
  token: { title: t("Please log in again"), text: t("Your session couldn’t be renewed. Unsent messages are saved."), ways: ["login", "leave"] },
  replaced: { title: t("Parley is open elsewhere"), text: t("Another client is using a copy of this browser’s data."), ways: ["reload", "leave"] },
  erased: { title: t("You have logged out"), text: t("You logged out in another tab."), ways: ["leave"] },
  other_user: { title: t("Another user is logged in"), text: t("The data in this browser belongs to another user. Log in again to continue."), ways: ["leave"] },
  store_broken: { title: t("Browser storage is unavailable"), text: t("Parley can’t read or save its data. Reload the page. If that doesn’t help, log out to clear the data. Encrypted messages are then lost on this device."), ways: ["reload", "erase"] },
  store_full: { title: t("Browser storage is full"), text: t("Parley needs space to save your messages. Free up some space, then reload the page."), ways: ["reload", "leave"] },
  protocol: { title: t("Please reload"), text: t("This version of Parley is not compatible with the server."), ways: ["reload", "leave"] },
});

interface Props {
  why: Failure;
  login: Login;
  enter: (login: Login) => void;
  leave: (erase: boolean) => void;
}

/** StoppedScreen says why the client gave up, and what can be done. */
export function StoppedScreen({ why, login, enter, leave }: Props) {
  const { title, text, ways } = reasons()[why.code] ?? { title: t("Parley has stopped"), text: why.message, ways: ["reload", "leave"] as Way[] };
  return (
    <main class="login">
      <div class="login-card" role="alert">
        <header>
          <span class="avatar huge hue-4"><Icon name={why.code === "revoked" ? "devices" : "alert"} /></span>
          <h1>{title}</h1>
          <p>{text}</p>
        </header>
        {ways.includes("login") && <Again login={login} enter={enter} />}
        {ways.includes("reload") && <button class="button primary wide" onClick={() => location.reload()}>{t("Reload")}</button>}
        {ways.includes("erase") && <button class="button wide plain" onClick={() => leave(true)}>{t("Log out")}</button>}
        {ways.includes("leave") && !(("app" in login || "oidc" in login) && ways[0] !== "leave") && (
          <button class={`button wide ${ways[0] === "leave" ? "primary" : "plain"}`} onClick={() => leave(false)}>
            {ways[0] === "leave" ? t("Log in again") : t("Log in as another user")}
          </button>
        )}
      </div>
    </main>
  );
}

/** Again logs the same user in: with a token anew, for a demo user at once, or at the app or the provider. */
function Again({ login, enter }: { login: Login; enter: (login: Login) => void }) {
  const [text, setText] = useState("");
  const [error, setError] = useState("");
  const user = nameOf(login);
  if ("demo" in login) return <button class="button primary wide" onClick={() => enter({ ...login })}>{t("Log in as {user}", { user })}</button>;
  if ("oidc" in login) return oidc ? <oidc.LoginButton logIn={oidc.startLogin} /> : null;
  if ("app" in login) return <button class="button primary wide" onClick={() => location.reload()}>{t("Log in")}</button>;
  function submit(e: Event) {
    e.preventDefault();
    const subject = subjectOf(text.trim());
    if (subject === user) enter({ token: text.trim() });
    else setError(subject ? t("This token is for {subject}, not {user}.", { subject, user }) : t("This is not a valid token."));
  }
  return (
    <form onSubmit={submit}>
      <label class="field">
        <span>{t("New token for {user}", { user })}</span>
        <textarea class="input mono" rows={4} spellcheck={false} autocomplete="off" value={text} onInput={(e) => setText(e.currentTarget.value)} />
      </label>
      <p class="error-text" role="alert">{error}</p>
      <button class="button primary wide" disabled={!text.trim()}>{t("Log in")}</button>
    </form>
  );
}
