// The operator's colour. Each accent token takes its hue at the luminance of the stylesheet's
// own value. Contrast depends only on luminance, so text stays as readable as in the default theme.
import { settings } from "./settings.ts";

type Rgb = readonly number[];

const accents = ["accent", "accent-strong"];
const tints = ["on-accent", "accent-soft", "active", "own", "own-ink-soft"];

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

/** Applies --brand-color to the current theme. */
export function applyBrandColor(): void {
  if (!settings.color) return;
  const root = document.documentElement;
  const brand = parse(settings.color);
  const dark = root.dataset.theme === "dark";
  for (const token of [...accents, ...tints]) {
    const name = `--parley-${token}`;
    root.style.removeProperty(name);
    const wanted = luminance(parse(getComputedStyle(root).getPropertyValue(name).trim()));
    const readable = token === "accent" && (dark ? luminance(brand) >= wanted : luminance(brand) <= wanted);
    const base = tints.includes(token) ? mix(brand, 128, 0.3) : brand; // large areas are muted
    if (!Number.isNaN(wanted)) root.style.setProperty(name, `rgb(${(readable ? brand : withLuminance(base, wanted)).join(" ")})`);
  }
}
