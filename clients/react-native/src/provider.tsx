import type { Options } from "@parleychat/client";
import type { HostClient } from "@parleychat/client/host";
import { ParleyProvider as Provider, useClient as useAnyClient, type ParleyProviderProps as SharedProps } from "@parleychat/react/hooks";
import type { ReactElement } from "react";
import { openClient, type ClientOptions } from "./client.ts";
import { PaletteContext, usePaletteOf, type ThemeProps } from "./ui/theme.ts";

/** The props of `ParleyProvider`. Set either `url` and `token`, or `client`. */
export interface ParleyProviderProps
  extends Pick<SharedProps, "token" | "locale" | "translations" | "cards" | "children">, Pick<ClientOptions, "account">, ThemeProps {
  /** The server's WebSocket, such as `wss://chat.example.com/ws`. */
  url?: string | undefined;
  /** The other options of `openClient`. They are read when the client opens. */
  options?: Omit<ClientOptions, "url" | "token" | "account"> | undefined;
  /** A client of `openClient` that the app opens and closes itself, or null while it has none. */
  client?: HostClient | null | undefined;
  /** Hides controls of the components, as in `{ editing: false }`. */
  features?: Pick<NonNullable<SharedProps["features"]>, "deleting" | "editing" | "reactions" | "replies"> | undefined;
}

/** Gives the hooks and components below it a client. Its children render at once, and mount again when `account` changes. */
export function ParleyProvider({ account, options, theme, brandColor, colors, ...shared }: ParleyProviderProps): ReactElement {
  const { url = "" } = shared;
  if (shared.token && !url) throw new Error("<ParleyProvider> needs a url, such as wss://chat.example.com/ws.");
  const open = ({ token }: Options) => openClient({ ...options, url, token, account });
  const palette = usePaletteOf({ theme, brandColor, colors });
  return (
    <PaletteContext value={palette}>
      <Provider key={account} {...shared} open={open} />
    </PaletteContext>
  );
}

/** Returns the client, or null until it is open. */
export const useClient = useAnyClient as () => HostClient | null;
