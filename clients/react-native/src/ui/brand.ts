// The app's colour. Each accent takes its hue at the luminance of the default value. Contrast depends only on luminance,
// so text stays as readable as in the default theme. The web does this in CSS, with functions that React Native lacks.
import type { Colors } from "./theme.ts";

type Rgb = readonly number[];

const tints = ["onAccent", "accentSoft", "own", "ownInkSoft"] as const;

/** Parses #rgb and #rrggbb. */
function parse(color: string): Rgb {
  const digits = color.length === 4 ? color.replace(/\w/g, "$&$&") : color;
  return [1, 3, 5].map((at) => parseInt(digits.slice(at, at + 2), 16));
}

/** Relative luminance, as WCAG defines it. */
function luminance(color: Rgb): number {
  const [r, g, b] = color.map((c) => (c <= 10 ? c / 3294.6 : ((c / 255 + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r! + 0.7152 * g! + 0.0722 * b!;
}

const mix = (color: Rgb, grey: number, share: number): Rgb => color.map((c) => Math.round(c + (grey - c) * share));

/** Mixes a colour with black or white until it has the luminance. */
function withLuminance(color: Rgb, wanted: number): Rgb {
  const lighten = luminance(color) < wanted;
  for (let step = 0; ; step++) {
    const mixed = mix(color, lighten ? 255 : 0, step / 255);
    if (step === 255 || (lighten ? luminance(mixed) >= wanted : luminance(mixed) <= wanted)) return mixed;
  }
}

const format = (color: Rgb): string => `rgb(${color.join(", ")})`;

/** Returns a theme's default colours in the hue of `color`. */
export function branded(defaults: Colors, color: string, dark: boolean): Colors {
  const brand = parse(color);
  const wanted = luminance(parse(defaults.accent));
  const readable = dark ? luminance(brand) >= wanted : luminance(brand) <= wanted;
  const colors = { ...defaults, accent: format(readable ? brand : withLuminance(brand, wanted)) };
  const muted = mix(brand, 128, 0.3); // for large areas
  for (const name of tints) colors[name] = format(withLuminance(muted, luminance(parse(defaults[name]))));
  return colors;
}
