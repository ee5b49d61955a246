import { useState } from "preact/hooks";
import icon from "../src/icon.svg";
import { Api, ApiError } from "./api.ts";
import { explainSignIn, hasProvider, startSignIn } from "./moderator.ts";

interface Props {
  developmentKey?: string;
  /** Why the last session ended or did not start. */
  notice: string;
  onKey: (key: string) => void;
}

export function SignIn({ developmentKey, notice, onKey }: Props) {
  const [text, setText] = useState("");
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState(notice);
  const [withKey, setWithKey] = useState(!hasProvider);

  async function submit(event: Event) {
    event.preventDefault();
    const key = text.trim();
    if (!/^parley_\w+$/.test(key)) return setError("This is not an API key. A key starts with parley_.");
    setBusy(true);
    try {
      await new Api(key, () => undefined).get("/users?limit=1");
      onKey(key);
    } catch (e) {
      if (e instanceof ApiError && e.code === "not_allowed")
        onKey(key); // it is valid, and has other scopes
      else setError((e as Error).message);
    }
    setBusy(false);
  }

  return (
    <main class="sign-in">
      <form class="card" onSubmit={submit}>
        <img src={icon} alt="" width="48" height="48" />
        <h1>Parley console</h1>
        {error && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        {hasProvider && (
          <button
            type="button"
            class={withKey ? undefined : "primary"}
            onClick={() => startSignIn().catch((e) => setError(explainSignIn(e)))}
          >
            Sign in with your account
          </button>
        )}
        {withKey ? (
          <>
            <label>
              API key
              <input type="password" required autocomplete="off" value={text} onInput={(e) => setText(e.currentTarget.value)} />
            </label>
            <button class="primary" disabled={busy}>
              Sign in
            </button>
            {developmentKey && (
              <button type="button" onClick={() => onKey(developmentKey)}>
                Use the development key
              </button>
            )}
            <p class="soft">The key stays in this tab’s memory, so a reload asks for it again. To create one, run:</p>
            <code>parley key create moderator --scope read,messages,conversations,users</code>
          </>
        ) : (
          <button type="button" onClick={() => setWithKey(true)}>
            Use an API key
          </button>
        )}
      </form>
    </main>
  );
}
