import type { HostClient } from "@parleychat/client/host";
import { type ParleyProviderProps as SharedProps } from "@parleychat/react/hooks";
import type { ReactElement } from "react";
import { type ClientOptions } from "./client.ts";
export interface ParleyProviderProps extends Pick<SharedProps, "token" | "locale" | "translations" | "children">, Pick<ClientOptions, "account"> {
    url?: string | undefined;
    options?: Omit<ClientOptions, "url" | "token" | "account"> | undefined;
    client?: HostClient | null | undefined;
}
export declare function ParleyProvider({ account, options, ...shared }: ParleyProviderProps): ReactElement;
export declare const useClient: () => HostClient | null;
