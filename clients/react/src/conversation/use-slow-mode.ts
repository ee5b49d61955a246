import { useEffect, useState } from "react";
import { durationOf, intervalText } from "../base/format.ts";
import { t } from "../base/i18n.ts";

/** Returns a text that counts down to the user's next message, and otherwise names the interval. */
export function useSlowMode(seconds: number, until: Date | undefined): string {
  const [, tick] = useState(0);
  const left = Math.min(seconds, Math.ceil((Number(until ?? 0) - Date.now()) / 1000));
  const waiting = left > 0;
  useEffect(() => {
    if (!waiting) return;
    const timer = setInterval(() => tick((n) => n + 1), 500);
    return () => clearInterval(timer);
  }, [waiting]);
  return waiting
    ? t("Slow mode: next message in {time}", { time: durationOf(left) })
    : t("Slow mode: {span} between messages", { span: intervalText(seconds) });
}
