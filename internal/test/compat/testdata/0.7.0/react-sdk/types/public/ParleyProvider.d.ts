import { type ReactNode } from "react";
import { Client, type Connection, type Options } from "@parleychat/client";
import { type MessageLink } from "../state/message-link.ts";
import type { Translations } from "../locales/index.ts";
import { type Cards } from "../ui/parts.tsx";
import { type Features } from "../state/features.ts";
import type { Components } from "../ui/slots.ts";
export type Theme = "light" | "dark" | "system";
export interface ParleyProviderProps {
    url?: string | undefined;
    token?: Options["token"] | string | null | undefined;
    encryption?: Options["encryption"];
    options?: Omit<Options, "url" | "token" | "encryption"> | undefined;
    open?: ((options: Options) => Promise<Client>) | undefined;
    client?: Client | null | undefined;
    locale?: string | undefined;
    translations?: Translations | undefined;
    theme?: Theme | undefined;
    components?: Components | undefined;
    cards?: Cards | undefined;
    messageLink?: MessageLink | undefined;
    features?: Features | undefined;
    children?: ReactNode;
}
export declare const ThemeContext: import("react").Context<Theme>;
export declare function ParleyProvider(props: ParleyProviderProps): import("react").JSX.Element;
export declare const useClient: () => Client | null;
export declare function useConnection(): Connection;
