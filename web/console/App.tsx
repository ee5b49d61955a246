import { useEffect, useState } from "preact/hooks";
import { Api, ApiContext, developmentKey, type ApiError } from "./api.ts";
import { explainSignIn, forgetSignIn, hasProvider, resumeSignIn, type ProviderSession } from "./moderator.ts";
import { Shell } from "./Shell.tsx";
import { SignIn } from "./SignIn.tsx";

export function App() {
  const [current, setCurrent] = useState<{ api: Api; session?: ProviderSession }>();
  const [started, setStarted] = useState(false);
  const [development, setDevelopment] = useState<string>();
  const [notice, setNotice] = useState("");

  function end(reason: string) {
    setCurrent(undefined);
    setNotice(reason);
  }

  function signInWithKey(key: string, tenant?: string) {
    const refused = () => end("The server no longer accepts your API key. It may have been revoked.");
    setCurrent({ api: new Api(key, refused, tenant) });
  }

  function refuseModerator(error: ApiError) {
    if (error.code !== "bad_token") forgetSignIn();
    end(error.message);
  }

  async function start() {
    if (hasProvider) {
      const session = await resumeSignIn();
      if (session === "leaving") return;
      if (session) {
        const api = new Api(session, refuseModerator);
        await api.signIn();
        setCurrent({ api, session });
      }
    } else {
      const key = await developmentKey();
      if (key) signInWithKey(key);
      setDevelopment(key);
    }
    setStarted(true);
  }

  useEffect(() => {
    start().catch((error: unknown) => {
      end(explainSignIn(error));
      setStarted(true);
    });
  }, []);

  function signOut() {
    void current?.session?.signOut();
    end("");
  }

  if (!started) return null;
  if (!current) return <SignIn developmentKey={development} notice={notice} onKey={signInWithKey} />;
  return (
    <ApiContext.Provider value={current.api}>
      <Shell key={current.api.tenant} onSignOut={signOut} onTenant={(tenant) => setCurrent({ api: current.api.forTenant(tenant) })} />
    </ApiContext.Provider>
  );
}
