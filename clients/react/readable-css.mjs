// A PostCSS plugin that keeps text readable on any background that an app sets. It runs before scope-css.mjs.
//
// Each background X gets a variable `--on-X`. That is transparent while the theme's text colours suit X, and otherwise black or white.
// A rule that paints X passes it down as `--on`, and every text colour gives way to an `--on` that is not transparent.

const backgrounds = "bg bg-list bg-raised bg-sunken bg-chat hover active own other chip accent-soft danger-soft warn-soft match".split(" ");
const textColour = /var\(--(ink|ink-soft|ink-faint|own-ink-soft|hue-ink|accent|accent-strong|danger|warn|read|code-\w+)\)/;

/** Is 100 where a number is positive, and otherwise 0. */
const ifPositive = (number) => `clamp(0, (${number}) * 10000, 100)`;

/**
 * A relative colour has only one origin, so this mixes both into one lightness `l`: half of the background's, plus 50 if the ink is light.
 * Dark ink suits a background above 90, and light ink one below 32, which is an `l` of 45 to 66. On any other opaque background,
 * the text is white below 49.5 and black above it, where both have the same contrast.
 */
function textOn(background, ink) {
  const both = `color-mix(in lab, ${background}, lab(from ${ink} ${ifPositive("l - 50")} 0 0 / 1))`;
  const lightness = ifPositive("(24.75 - l) * (l - 50) * (l - 74.75)");
  return `lab(from ${both} ${lightness} 0 0 / ${ifPositive("min((l - 45) * (l - 66), alpha - 0.9)")})`;
}

/** Mixing weighs colours by their opacity, so a transparent `--on` changes only the opacity, which is then restored. */
const givingWay = (colour) => `color(from color-mix(in srgb, var(--on) 99.9%, ${colour}) srgb r g b / calc(alpha * 1001))`;

/** The plugin. */
export const readableCss = {
  postcssPlugin: "parley-readable",
  Once(sheet, { AtRule, Rule }) {
    const supported = (selectors, declaration) =>
      new AtRule({ name: "supports", params: "(color: lab(from red calc(l - 1) 0 0))" }).append(
        new Rule({ selectors }).append(declaration),
      );
    const declarations = [];
    sheet.walkDecls(/^(color|outline|text-decoration-color|background|background-color)$/, (d) => {
      if (d.parent.parent.name !== "keyframes") declarations.push(d);
    });
    const painted = [];
    for (const d of declarations) {
      const { selectors } = d.parent;
      const name = /^var\(--([\w-]+)\)$/.exec(d.value)?.[1];
      if (!d.prop.startsWith("background")) {
        const [variable] = textColour.exec(d.value) ?? [];
        const [prop, colour] = d.prop === "outline" ? ["outline-color", variable] : [d.prop, d.value]; // which can be a mix
        if (variable) d.parent.after(supported(selectors, d.clone({ prop, value: givingWay(colour) })));
      } else if (backgrounds.includes(name)) {
        d.cloneAfter({ prop: "--on", value: `var(--on-${name})` });
        painted.push(...selectors.filter((selector) => !/::|:root/.test(selector)));
      } else if (d.value === "none" || d.value === "transparent") {
        d.cloneAfter({ prop: "--on", value: "inherit" });
      }
    }
    // Text must not inherit the colour for another background. This outweighs `button { color: inherit }`, but no class.
    const weakened = painted.map((selector) => `:where(${selector}):not(html)`);
    sheet.append(supported(weakened, { prop: "color", value: givingWay("var(--ink)") }));
    const variables = backgrounds.map((name) => `--on-${name}: ${textOn(`var(--${name})`, "var(--ink)")};`);
    sheet.append(supported([":root"], variables.join(" ")));
    sheet.append('@property --parley-on { syntax: "<color>"; inherits: true; initial-value: transparent; }');
  },
};
