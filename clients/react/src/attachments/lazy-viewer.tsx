import type { ReactNode } from "react";
import { chunk } from "../ui/chunk.ts";
import { giveUp } from "../ui/on-demand.tsx";
import type { Props } from "./Viewer.tsx";

const useViewer = chunk(() => import("./Viewer.tsx"));

/** Fetches the viewer with the first picture, so that it also opens after the connection is lost. */
export function usePrefetchViewer(wanted: boolean): void {
  useViewer(wanted);
}

export function Viewer(props: Props): ReactNode {
  const loaded = useViewer(true, () => giveUp(props.close));
  return loaded ? <loaded.Viewer {...props} /> : null;
}
