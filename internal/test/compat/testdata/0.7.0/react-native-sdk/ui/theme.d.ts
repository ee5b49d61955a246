export interface Colors {
    bg: string;
    bgRaised: string;
    bgSunken: string;
    bgChat: string;
    ink: string;
    inkSoft: string;
    line: string;
    accent: string;
    accentSoft: string;
    onAccent: string;
    own: string;
    ownInkSoft: string;
    other: string;
    quote: string;
    read: string;
    chip: string;
    danger: string;
    dangerSoft: string;
    warn: string;
    warnSoft: string;
    scrim: string;
}
export interface ThemeProps {
    theme?: "light" | "dark" | "system" | undefined;
    brandColor?: string | undefined;
    colors?: {
        light?: Partial<Colors>;
        dark?: Partial<Colors>;
    } | undefined;
}
interface Palette {
    readonly dark: boolean;
    readonly colors: Colors;
    readonly avatars: readonly string[];
    readonly names: readonly string[];
}
export declare const PaletteContext: import("react").Context<Palette>;
export declare function usePaletteOf({ theme, brandColor, colors }: ThemeProps): Palette;
export declare const usePalette: () => Palette;
export declare const useColors: () => Colors;
export {};
