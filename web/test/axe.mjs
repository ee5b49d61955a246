// Accessibility checks with axe.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** serious are the findings that keep somebody out. */
export const serious = (page) => violations(page, (v) => v.impact === "serious" || v.impact === "critical");

/** violations are all findings, or those that match. Injected by the debugger, axe
 * needs no exception from the page's Content-Security-Policy. */
export async function violations(page, matches = () => true) {
  if (await page.evaluate(() => !globalThis.axe)) await page.evaluate(axe);
  // What fades in has its colours when it is there.
  await page.evaluate(() =>
    Promise.allSettled(
      document
        .getAnimations()
        .filter((a) => Number.isFinite(a.effect.getComputedTiming().endTime))
        .map((a) => a.finished),
    ),
  );
  const { violations } = await page.evaluate(() => globalThis.axe.run(document, { resultTypes: ["violations"] }));
  return violations.filter(matches).map(
    (v) =>
      `${v.id}: ${v.nodes
        .slice(0, 4)
        .map((n) => `${n.html.slice(0, 160)} ${n.any[0]?.message ?? ""}`)
        .join(" | ")}`,
  );
}
