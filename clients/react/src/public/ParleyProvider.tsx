import { createContext, useContext, useEffect, useMemo, useRef, useState, type ReactNode } from "react";
import { Client, type Connection, type Failure, type Options } from "@parleychat/client";
import { setLanguage } from "../base/i18n.ts";
import { MessageLinkContext, type MessageLink } from "../state/message-link.ts";
import type { Translations } from "../locales/index.ts";
import { Live, LiveContext, useProvided } from "../state/live.ts";
import { CardsContext, ComponentsContext, type Cards } from "../ui/parts.tsx";
import { UploadStore } from "../uploads/upload-store.ts";
import { FeaturesContext, type Features } from "../state/features.ts";
import type { Components } from "../ui/slots.ts";
import { checkNames } from "./check-names.ts";

/** `system` follows the device's setting. */
export type Theme = "light" | "dark" | "system";

/** The props of `ParleyProvider`. Set either `token` or `client`. */
export interface ParleyProviderProps {
  /** The server's WebSocket, such as `wss://chat.example.com/ws`. Default: `/ws` on the page's host. */
  url?: string | undefined;
  /**
   * Returns the user's token, and is called before each connection. A string works until it expires,
   * and another string opens another client. With null, nobody is signed in yet.
   */
  token?: Options["token"] | string | null | undefined;
  /** Adds end-to-end encryption, as in `Client.open`. */
  encryption?: Options["encryption"];
  /** The other options of `Client.open`. They are read when the client opens. */
  options?: Omit<Options, "url" | "token" | "encryption"> | undefined;
  /** Opens the client in place of `Client.open`, with the same options. */
  open?: ((options: Options) => Promise<Client>) | undefined;
  /** A client that the app opens and closes itself, or null while it has none. */
  client?: Client | null | undefined;
  /** The language of texts, dates and numbers, such as `de` or `ar-EG`. Default: English, with the system's formats. */
  locale?: string | undefined;
  /** Replaces texts, or adds a language. */
  translations?: Translations | undefined;
  /** Default: `light`. */
  theme?: Theme | undefined;
  /** Replaces parts of the components. */
  components?: Components | undefined;
  /** A renderer for each type of card. Without one, or if it throws, the message shows its text. */
  cards?: Cards | undefined;
  /** Returns a message's address in the app, which adds "Copy link" to its menu. Follow such a link with `useShowMessage`. */
  messageLink?: MessageLink | undefined;
  /** Hides controls, as in `{ voiceMessages: false }`. */
  features?: Features | undefined;
  children?: ReactNode;
}

const connecting: Connection = { status: "connecting" };
const retryMax = 30_000; // milliseconds
/** After so many milliseconds without a first token, the provider reports that it is offline. A `store` opens sooner. */
const tokenWait = 5_000;
const noToken: Connection = { status: "offline", error: { code: "token", message: "no token: the token function timed out" } };

export const ThemeContext = createContext<Theme>("light");
const OpeningContext = createContext(connecting);

/**
 * Gives the hooks and components below it a client. Its children render at once, also on a server.
 * If `token` is a function, set `key` to the user's ID, so that another user gets another client.
 */
export function ParleyProvider(props: ParleyProviderProps) {
  const { locale, translations, theme = "light", components, cards, features, children } = props;
  const { live, opening } = useOpened(props);
  useEffect(() => void setLanguage(locale, translations), [locale, JSON.stringify(translations)]);
  useEffect(() => checkNames("components", components), [components]);
  useEffect(() => checkNames("features", features), [features]);
  // An app's own input may know nothing of threads, and would send a reply to the timeline.
  const ownInput = !!components?.Composer;
  const switches = useMemo(() => (ownInput ? { ...features, threads: features?.threads ?? false } : features), [features, ownInput]);
  return (
    <LiveContext.Provider value={live}>
      <OpeningContext.Provider value={opening}>
        <ThemeContext.Provider value={theme}>
          <ComponentsContext.Provider value={components}>
            <CardsContext.Provider value={cards}>
              <FeaturesContext.Provider value={switches}>
                <MessageLinkContext.Provider value={props.messageLink}>{children}</MessageLinkContext.Provider>
              </FeaturesContext.Provider>
            </CardsContext.Provider>
          </ComponentsContext.Provider>
        </ThemeContext.Provider>
      </OpeningContext.Provider>
    </LiveContext.Provider>
  );
}

/** Returns the SDK's client, or null until it is open. */
export const useClient = (): Client | null => useProvided()?.client ?? null;

/** Returns the state of the connection, with the reason if there is none. */
export function useConnection(): Connection {
  const opening = useContext(OpeningContext);
  return useProvided("connection")?.client.connection ?? opening;
}

/** useOpened opens the client unless the app has one, and retries while the token cannot be fetched. */
function useOpened(props: ParleyProviderProps): { live: Live | null; opening: Connection } {
  const { client: given, url, token } = props;
  if (given && token) throw new Error("<ParleyProvider> takes a client or a token, not both.");
  const latest = useRef(props);
  useEffect(() => {
    latest.current = props;
  });
  const session = useMemo(() => ({}), [given, url, typeof token === "function" || token]);
  const [state, setState] = useState({ session, live: null as Live | null, opening: connecting });

  useEffect(() => {
    if (!given && !token) return;
    let ended = false;
    let close: (() => void) | undefined;
    let timer = setTimeout(() => void open(1_000)); // not now, because Strict Mode ends the first effect at once

    // A client that is closing must not get the next user's token.
    let last = token;
    const currentToken = (signal?: AbortSignal) => {
      if (!ended && typeof last === "function" && typeof latest.current.token === "function") last = latest.current.token;
      if (typeof last !== "function") return last!;
      return last.length > 0 ? (last as (signal?: AbortSignal) => Promise<string> | string)(signal) : last(); // as the SDK does
    };

    async function open(retry: number): Promise<void> {
      const { options, encryption, open: openClient = (all: Options) => Client.open(all) } = latest.current;
      const stall = setTimeout(() => ended || setState({ session, live: null, opening: noToken }), tokenWait);
      const watched = async (signal?: AbortSignal) => {
        const answer = await currentToken(signal);
        clearTimeout(stall);
        return answer;
      };
      try {
        const client = given ?? (await openClient({ ...options, token: watched, ...(url && { url }), ...(encryption && { encryption }) }));
        if (ended) return void client.close();
        const live = liveOf(client);
        if (!given && !options?.store) live.warnOfMemory();
        close = () => {
          live.close();
          if (!given) void client.close();
        };
        setState({ session, live, opening: connecting });
      } catch (e) {
        if (ended) return;
        const error = e as Failure;
        console.error("Parley could not open its client:", error);
        if (error.code === "token") timer = setTimeout(() => void open(Math.min(2 * retry, retryMax)), retry);
        setState({
          session,
          live: null,
          opening: error.code === "token" ? { status: "offline", error, retryAt: Date.now() + retry } : { status: "stopped", error },
        });
      } finally {
        clearTimeout(stall);
      }
    }
    return () => {
      ended = true;
      clearTimeout(timer);
      close?.();
      setState({ session, live: null, opening: connecting });
    };
  }, [session]);

  return state.session === session ? state : { live: null, opening: connecting };
}

/** liveOf makes the components' state, whose unsent text and uploads are erased with the client. */
function liveOf(client: Client): Live {
  const account = `device.${client.device}`;
  const store = new UploadStore(account);
  const live = new Live(client, store, account);
  live.canEncrypt = false;
  void client.encryption
    .account()
    .then(
      () => true,
      (e: Failure) => e.code !== "unsupported",
    )
    .then((can) => {
      live.canEncrypt = can;
      live.changed("connection");
    });
  // This listener outlives the provider, because apps often unmount it while `logOut` runs.
  client.on("stopped", ({ error }) => {
    if (error.code !== "erased") return;
    live.forget();
    if (client.durable) store.erase().catch(() => undefined);
  });
  return live;
}
