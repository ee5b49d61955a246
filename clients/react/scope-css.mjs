// A PostCSS plugin that confines the style sheets to elements with the class "parley".
// In the source, `:root` is that element. Variables and animations get the prefix "parley-".

/** The class is doubled so that the rules win over the page's rules for names such as `.badge`. */
const root = ".parley.parley";

/** Slots nest at most four deep: Message, MessageContent, a card or Attachment, and Avatar. */
const depths = [1, 2, 3, 4];

/** Excludes the elements of a part that the app has replaced, but not the built-in parts inside it; see src/ui/parts.tsx. */
const builtIn = `:where(:not(${depths.map((n) => `.parley-part${n} :not(.parley-default${n} *)`).join(", ")}))`;

function scoped(selector, embedded) {
  // The root's own rules have no specificity, so that any rule of the app overrides its variables.
  const own = /^:root(\[[^\]]*\])?$/.exec(selector);
  if (own) return `:where(.parley${own[1] ?? ""})`;
  const inside = selector.startsWith(":root") ? root + selector.slice(":root".length) : `${root} ${selector}`;
  return embedded ? inside.replace(/::.*|$/, (pseudoElement) => builtIn + pseudoElement) : inside;
}

/** Repeats the dark theme's rules for `data-theme="system"`. */
function followSystem(sheet, AtRule) {
  const dark = '[data-theme="dark"]';
  sheet.walkRules(/\[data-theme="dark"\]/, (rule) => {
    const copy = rule.clone({ selector: rule.selector.replaceAll(dark, '[data-theme="system"]') });
    rule.after(new AtRule({ name: "media", params: "(prefers-color-scheme: dark)" }).append(copy));
  });
}

/** Returns the plugin. It changes the files for which `applies` returns true. `embedded` adds what only an app's page needs. */
export const scopeCss = ({ applies = () => true, embedded = false }) => ({
  postcssPlugin: "parley-scope",
  OnceExit(sheet, { AtRule }) {
    if (!applies(sheet.source?.input.file ?? "")) return;
    if (embedded) followSystem(sheet, AtRule);
    sheet.walkAtRules("keyframes", (rule) => {
      rule.params = `parley-${rule.params}`;
    });
    sheet.walkRules((rule) => {
      if (rule.parent.name !== "keyframes") rule.selectors = rule.selectors.map((s) => scoped(s, embedded));
    });
    sheet.walkDecls((d) => {
      d.prop = d.prop.replace(/^--/, "--parley-");
      d.value = d.value.replaceAll("var(--", "var(--parley-");
      if (/^animation(-name)?$/.test(d.prop) && d.value !== "none") d.value = `parley-${d.value}`;
    });
  },
});
