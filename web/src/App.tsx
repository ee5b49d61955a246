import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { Client, type Failure } from "@parleychat/client";
import { AppLogin } from "./AppLogin.tsx";
import { Live, LiveContext } from "./live.ts";
import { loadEncryption } from "./load-encryption.ts";
import { LoginCard } from "./LoginCard.tsx";
import { LoginScreen } from "./LoginScreen.tsx";
import { Messenger, useOwnDialogs } from "./Messenger.tsx";
import type { StoppedScreen } from "./StoppedScreen.tsx";
import { markTab } from "./demo-tabs.ts";
import { deviceName, platform } from "@parleychat/react/src/base/device.ts";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { tabKept } from "@parleychat/react/src/base/kept.ts";
import { appAt, demoUsers, forget, forgetAppUser, keyOf, LoggedOut, nameOf, offlineToken, remember, remembered, tokenOf, type Login } from "./login.ts";
import { stalled, unreachable } from "./offline.ts";
import { oidc } from "./oidc/load.ts";
import { settings, subjectClaim } from "./settings.ts";
import { signOutOfPush } from "./subscription.ts";
import { useLasting } from "@parleychat/react/src/ui/offline.ts";
import { notLoadedText } from "@parleychat/react/src/ui/on-demand.tsx";
import { UploadStore } from "@parleychat/react/src/uploads/upload-store.ts";

/** App is the login, the messenger, or why it stopped. */
export function App() {
  const [login, setLogin] = useState(remembered);
  const [live, setLive] = useState<Live | null>(null);
  const [stopped, setStopped] = useState<Failure | null>(null);
  const [left, setLeft] = useState(false); // the user has logged out here
  const entered = useRef(false); // the user has logged in, and not only loaded the page
  const slow = useLasting(!live);

  useEffect(() => markTab(login), [login]);

  useEffect(() => {
    if (!login) return;
    if ("demo" in login && !entered.current) demoUsers().catch(() => undefined); // creates them if the data directory is new
    let over = false;
    let current: Live | null = null;
    const newDevice = entered.current && tabKept.get("shutOut") === nameOf(login);
    const fetchToken = (pending?: Promise<string>) => tokenOf(login, pending).catch((e: unknown) => {
      if (e instanceof LoggedOut) {
        forgetAppUser();
        void signOutOfPush(keyOf(login));
        if (!over) setStopped({ code: "token", message: e.message }); // what he could read ends with his login
        over = true;
        void current?.client.close();
      }
      throw e;
    });
    // A request that fails or hangs must not keep the stored conversations from opening. Its late answer can still close them.
    const firstToken = (pending = "app" in login ? login.pending : undefined) => Promise.race([
      fetchToken(pending).catch(async (e: unknown) => {
        if (e instanceof LoggedOut || !("oidc" in login || await unreachable())) throw e;
      }),
      pending ? undefined : stalled(),
    ]).then((first) => first ?? offlineToken(login));
    const token = () => (current ? fetchToken() : firstToken());
    const opened = Client.open({ token, subjectClaim, device: { name: deviceName(), platform: platform() }, newDevice, encryption: loadEncryption });
    opened.then((client) => {
      if (newDevice) tabKept.remove("shutOut");
      if (over) return void client.close();
      current = new Live(client, new UploadStore(keyOf(login)), keyOf(login));
      // Browsers, Safari above all, may otherwise evict the outbox.
      if (client.durable) navigator.storage?.persist?.().catch(() => undefined);
      client.on("stopped", (e) => { if (e.error.code !== "closed") setStopped(e.error); });
      client.on("connection", ({ connection: { error } }) => {
        if (!("token" in login) || error?.code !== "bad_token") return;
        setStopped(error); // only the user has another
        void client.close();
      });
      if ("oidc" in login) current.tokenFailureText = t("Can’t reach the login provider. Your messages will be sent when it is back.");
      if ("oidc" in login && login.info) oidc!.adoptUserInfo(client, login.info).catch(() => undefined); // tried again at the next login
      setLive(current);
    }).catch((e: Failure) => { if (!over) setStopped(e); });
    return () => {
      over = true;
      setLive(null);
      if (!current) return;
      current.close();
      void current.client.close();
    };
  }, [login]);

  useEffect(() => {
    if (login && (stopped?.code === "revoked" || stopped?.code === "erased")) void signOutOfPush(keyOf(login));
  }, [login, stopped]);

  const enter = useCallback((l: Login) => {
    remember(l);
    entered.current = true;
    setStopped(null);
    setLogin(l);
  }, []);

  const leave = useCallback(async (erase: boolean) => {
    if (login) forget(login, erase); // before other tabs hear of it, and may be loaded again
    // The next login makes another device. This precedes every wait, because the page may be reloaded during one.
    if (login && stopped?.code === "revoked") tabKept.set("shutOut", nameOf(login));
    const ended = login && "oidc" in login && (erase || stopped?.code === "revoked") ? oidc!.endSession() : undefined;
    if (erase) live?.forget();
    if (login) await signOutOfPush(keyOf(login), live?.client);
    if (erase && login) {
      await (live ? live.client.erase() : Client.erase({ token: () => offlineToken(login), subjectClaim })).catch(() => undefined);
      await new UploadStore(keyOf(login)).erase().catch(() => undefined);
    }
    const logoutPage = await ended;
    history.replaceState(null, "", location.pathname);
    setStopped(null);
    setLeft(erase);
    setLogin(null);
    if (erase && logoutPage) location.assign(logoutPage);
  }, [live, login, stopped]);

  const logOut = async (force: boolean) => {
    forget(login!, true); // now, because other tabs hear of the logout before the call returns
    try {
      await live!.client.logOut({ force });
    } catch (e) {
      if (live!.client.connection.status !== "stopped") {
        remember(login!);
        throw e;
      }
    }
    await leave(true);
  };

  if (!login && oidc) return <oidc.OidcScreen enter={enter} left={left} />;
  if (!login && settings.oidc) return <main class="login"><p role="alert">{notLoadedText()}</p></main>;
  if (!login && appAt !== null) return <AppLogin enter={enter} left={left} />;
  if (!login) return <LoginScreen enter={enter} />;
  if (stopped) return <Stopped why={stopped} login={login} enter={enter} leave={leave} />;
  if (!live) return slow ? <LoginCard status={t("Logging in…")}>{null}</LoginCard> : null;
  return (
    <LiveContext.Provider value={live}>
      <Messenger login={login} logOut={logOut} />
    </LiveContext.Provider>
  );
}

/** Shows the bare reason if the screen's code cannot be fetched. */
function Stopped(props: Parameters<typeof StoppedScreen>[0]) {
  const [failed, setFailed] = useState(false);
  const dialogs = useOwnDialogs(true, () => setFailed(true));
  return dialogs ? <dialogs.StoppedScreen {...props} /> : <main class="login">{failed && <p role="alert">{props.why.message}</p>}</main>;
}
