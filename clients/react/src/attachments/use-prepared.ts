import { useEffect, useState } from "react";
import { prepare, type Prepared } from "../uploads/prepare.ts";

/**
 * Prepares files one at a time, which limits the memory for their pixels.
 * A result is undefined while it is pending, and null if the file is unreadable, as a directory is.
 */
export function usePrepared(files: readonly File[], original: boolean): (Prepared | null | undefined)[] {
  const [results] = useState(() => [0, 1].map(() => new WeakMap<File, Prepared | null>()));
  const [, render] = useState(0);
  const known = results[Number(original)]!;
  const next = files.find((file) => !known.has(file));
  useEffect(() => {
    if (!next) return;
    void prepare(next, original)
      .catch(() => null)
      .then((prepared) => {
        known.set(next, prepared);
        render((n) => n + 1);
      });
  }, [next, original]);
  return files.map((file) => known.get(file));
}
