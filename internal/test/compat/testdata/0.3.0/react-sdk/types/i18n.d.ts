import { type ReactNode } from "react";
export type Translations = Readonly<Record<string, string | ({
    readonly other: string;
} & Partial<Record<Intl.LDMLPluralRule, string>>)>>;
interface Language {
    readonly locale: string | undefined;
    readonly lang: string;
    readonly dir: "ltr" | "rtl";
    readonly texts: Translations;
}
export declare function setProductName(name: string): void;
export declare const language: () => Language;
export declare function setLanguage(wanted: string | undefined, extra?: Translations | Promise<Translations | undefined>): Promise<void>;
export declare function useLanguage(): Language;
export declare function perLocale<T>(make: (locale: string | undefined) => T): () => T;
export declare const formatNumber: (n: number) => string;
export declare const formatBadge: (n: number) => string;
export declare const formatList: (names: readonly string[], short?: boolean) => string;
export declare const mirror: (x: number) => number;
export declare function t(english: string, values?: Readonly<Record<string, string | number>>): string;
export declare const rich: (english: string, values: Readonly<Record<string, ReactNode>>) => ReactNode;
export {};
