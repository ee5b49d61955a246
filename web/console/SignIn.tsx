import { useState } from "preact/hooks";
import icon from "../src/icon.svg";
import { Api, ApiError, isForAllTenants } from "./api.ts";
import { explainSignIn, hasProvider, startSignIn } from "./moderator.ts";
import { TenantField } from "./TenantField.tsx";

interface Props {
  developmentKey?: string;
  /** Why the last session ended or did not start. */
  notice: string;
  onKey: (key: string, tenant?: string) => void;
}

export function SignIn({ developmentKey, notice, onKey }: Props) {
  const [text, setText] = useState("");
  const [typedTenant, setTypedTenant] = useState("");
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState(notice);
  const [withKey, setWithKey] = useState(!hasProvider);
  const tenant = isForAllTenants(text.trim()) ? typedTenant : undefined;

  async function submit(event: Event) {
    event.preventDefault();
    const key = text.trim();
    if (!/^parley_\w+$/.test(key)) return setError("This is not an API key. A key starts with parley_.");
    setBusy(true);
    try {
      await new Api(key, () => undefined, tenant).get("/users?limit=1");
      onKey(key, tenant);
    } catch (e) {
      if (e instanceof ApiError && e.code === "not_allowed")
        onKey(key, tenant); // it is valid, and has other scopes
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
            {tenant !== undefined && <TenantField value={tenant} onInput={setTypedTenant} />}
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
