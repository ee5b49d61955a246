import type { HostClient } from "@parleychat/client/host";
import { type ParleyProviderProps as SharedProps } from "@parleychat/react/hooks";
import type { ReactElement } from "react";
import { type ClientOptions } from "./client.ts";
import { type ThemeProps } from "./ui/theme.ts";
export interface ParleyProviderProps extends Pick<SharedProps, "token" | "locale" | "translations" | "cards" | "children">, Pick<ClientOptions, "account">, ThemeProps {
    url?: string | undefined;
    options?: Omit<ClientOptions, "url" | "token" | "account"> | undefined;
    client?: HostClient | null | undefined;
    features?: Pick<NonNullable<SharedProps["features"]>, "deleting" | "editing" | "reactions" | "replies"> | undefined;
}
export declare function ParleyProvider({ account, options, theme, brandColor, colors, ...shared }: ParleyProviderProps): ReactElement;
export declare const useClient: () => HostClient | null;
