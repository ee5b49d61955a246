import type { ComponentProps } from "react";
import { chunk } from "../ui/chunk.ts";
import { giveUp } from "../ui/on-demand.tsx";
import type * as Menus from "./message-menus.ts";

/** An open chat fetches these before they are needed, so that they work offline. */
export const useMenus = chunk(() => import("./message-menus.ts"));

export function MessageDialog(props: ComponentProps<typeof Menus.MessageDialog>) {
  const menus = useMenus(true, () => giveUp(props.close));
  return menus ? <menus.MessageDialog {...props} /> : null;
}

export function MessageMenu(props: ComponentProps<typeof Menus.MessageMenu>) {
  const menus = useMenus(true, () => giveUp(props.close));
  return menus ? <menus.MessageMenu {...props} /> : null;
}

export function MessageTools(props: ComponentProps<typeof Menus.MessageTools>) {
  const menus = useMenus(true);
  return menus ? <menus.MessageTools {...props} /> : null;
}

export function SelectionBar(props: ComponentProps<typeof Menus.SelectionBar>) {
  const menus = useMenus(true, () => giveUp(props.done));
  return menus ? <menus.SelectionBar {...props} /> : null;
}
