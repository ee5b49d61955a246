import type { Scan } from "./use-scan.ts";

/** Continues a scan, unless it has ended. */
export function MoreButton({ of: { more, busy }, label }: { of: Scan<unknown>; label: string }) {
  return (
    <div class="buttons">
      {more && (
        <button disabled={busy} onClick={more}>
          {label}
        </button>
      )}
    </div>
  );
}
