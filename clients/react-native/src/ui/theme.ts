import { createContext, useContext, useMemo } from "react";
import { useColorScheme } from "react-native";
import { branded } from "./brand.ts";
import tokens from "./tokens.json";

/** The colours of the components. They have the names and default values of the web components' CSS variables. */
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

/** The props of `ParleyProvider` that style the components. */
export interface ThemeProps {
  /** Default: `light`. `system` follows the phone's setting. */
  theme?: "light" | "dark" | "system" | undefined;
  /** A colour such as `#5b3fd6`, from which the accents and the user's own bubbles are derived in both themes. */
  brandColor?: string | undefined;
  /** Replaces single colours of either theme. */
  colors?: { light?: Partial<Colors>; dark?: Partial<Colors> } | undefined;
}

interface Palette {
  readonly dark: boolean;
  readonly colors: Colors;
  /** The eight colours of people: behind their initials, and of their names. */
  readonly avatars: readonly string[];
  readonly names: readonly string[];
}

export const PaletteContext = createContext<Palette>({ ...tokens.light, dark: false });

/** Computes the palette that the provider's props ask for. */
export function usePaletteOf({ theme = "light", brandColor, colors }: ThemeProps): Palette {
  if (brandColor !== undefined && !/^#([\da-f]{3}){1,2}$/i.test(brandColor))
    throw new Error(`brandColor must be a hex colour such as #5b3fd6, not "${brandColor}".`);
  const system = useColorScheme();
  const dark = (theme === "system" ? system : theme) === "dark";
  const replaced = dark ? colors?.dark : colors?.light;
  return useMemo(() => {
    const defaults = dark ? tokens.dark : tokens.light;
    const base = brandColor ? branded(defaults.colors, brandColor, dark) : defaults.colors;
    return { ...defaults, dark, colors: { ...base, ...replaced } };
  }, [dark, brandColor, JSON.stringify(replaced)]);
}

export const usePalette = (): Palette => useContext(PaletteContext);

/** Returns the colours of the current theme, for the app's own cards and headers. */
export const useColors = (): Colors => usePalette().colors;
