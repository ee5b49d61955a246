import type { ReactNode } from "react";
import { chunk } from "../ui/chunk.ts";
import { giveUp } from "../ui/on-demand.tsx";
import type { DetailsProps } from "./Details.tsx";

const useDetails = chunk(() => import("./Details.tsx"));

/** Fetches the details pane before it is opened, so that it also opens after the connection is lost. */
export function usePrefetchDetails(): void {
  useDetails(true);
}

export function Details(props: DetailsProps): ReactNode {
  const pane = useDetails(true, () => giveUp(props.close));
  return pane ? <pane.Details {...props} /> : null;
}
