import type { ComponentProps } from "react";
import { chunk } from "../ui/chunk.ts";
import { giveUp } from "../ui/on-demand.tsx";
import type { AttachDialog } from "./AttachDialog.tsx";

const useModule = chunk(() => import("./AttachDialog.tsx"));

/** Fetches the dialog before it is needed, so that files can be attached offline. */
export function useAttachPreload(): void {
  useModule(true);
}

export function LazyAttachDialog(props: ComponentProps<typeof AttachDialog>) {
  const loaded = useModule(true, () => giveUp(props.close));
  return loaded ? <loaded.AttachDialog {...props} /> : null;
}
