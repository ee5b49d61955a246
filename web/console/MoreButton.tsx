import type { Scan } from "./use-scan.ts";

/** Continues or stops a scan, unless it has ended. */
export function MoreButton({ of: { more, stop, busy }, label }: { of: Scan<unknown>; label: string }) {
  return <div class="buttons">{more && <button onClick={busy ? stop : more}>{busy ? "Stop" : label}</button>}</div>;
}
