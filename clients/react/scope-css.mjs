// A PostCSS plugin that confines the style sheets to elements with the class "parley".
// In the source, `:root` is that element. Variables and animations get the prefix "parley-".

/** The class is doubled so that the rules win over the page's rules for names such as `.badge`. */
const root = ".parley.parley";

function scoped(selector) {
  // The root's own rules have no specificity, so that any rule of the app overrides its variables.
  const own = /^:root(\[[^\]]*\])?$/.exec(selector);
  if (own) return `:where(.parley${own[1] ?? ""})`;
  return selector.startsWith(":root") ? root + selector.slice(":root".length) : `${root} ${selector}`;
}

/** Returns the plugin. It changes the files for which `applies` returns true. */
export const scopeCss = (applies = () => true) => ({
  postcssPlugin: "parley-scope",
  OnceExit(sheet) {
    if (!applies(sheet.source?.input.file ?? "")) return;
    sheet.walkAtRules("keyframes", (rule) => { rule.params = `parley-${rule.params}`; });
    sheet.walkRules((rule) => { if (rule.parent.name !== "keyframes") rule.selectors = rule.selectors.map(scoped); });
    sheet.walkDecls((d) => {
      d.prop = d.prop.replace(/^--/, "--parley-");
      d.value = d.value.replaceAll("var(--", "var(--parley-");
      if (/^animation(-name)?$/.test(d.prop) && d.value !== "none") d.value = `parley-${d.value}`;
    });
  },
});
