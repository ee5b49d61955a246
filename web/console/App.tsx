import { useEffect, useState } from "preact/hooks";
import { Api, ApiContext, developmentKey } from "./api.ts";
import { Shell } from "./Shell.tsx";
import { SignIn } from "./SignIn.tsx";

export function App() {
  const [api, setApi] = useState<Api>();
  const [development, setDevelopment] = useState<{ key?: string }>();
  const [revoked, setRevoked] = useState(false);

  const signIn = (key: string) => {
    setRevoked(false);
    setApi(
      new Api(key, () => {
        setApi(undefined);
        setRevoked(true);
      }),
    );
  };
  useEffect(
    () =>
      void developmentKey().then((key) => {
        if (key) signIn(key);
        setDevelopment({ key });
      }),
    [],
  );

  if (!development) return null;
  if (!api) return <SignIn developmentKey={development.key} revoked={revoked} onKey={signIn} />;
  return (
    <ApiContext.Provider value={api}>
      <Shell onSignOut={() => setApi(undefined)} />
    </ApiContext.Provider>
  );
}
