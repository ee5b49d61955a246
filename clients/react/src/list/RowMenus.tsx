import { useMemo, useState, type MouseEvent, type ReactNode } from "react";
import type { ConversationId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { ConversationActions } from "../conversation/ConversationMenu.tsx";
import { Fingers } from "../ui/fingers.ts";
import { useLive } from "../state/live.ts";
import { FloatingMenu, MenuItem, type Place } from "../ui/Menu.tsx";
import { Part } from "../ui/parts.tsx";

/** RowMenus gives the conversations in it a menu: for the right button, a finger that rests,
 * and the key for menus. */
export function RowMenus({ select, children }: { select: ((id: ConversationId) => void) | undefined; children: ReactNode }) {
  const live = useLive("list");
  const [menu, setMenu] = useState<{ id: ConversationId; at: Place } | null>(null);
  const open = (on: Element, at: Place) => {
    const id = on.closest<HTMLElement>(".conversation")?.dataset.id;
    if (id) setMenu({ id, at });
  };
  const fingers = useMemo(() => new Fingers(open), []);
  const close = () => setMenu(null);
  const c = menu && live.client.conversation(menu.id);
  const selectItem = c && select && <MenuItem icon="check" act={() => { close(); select(c.id); }}>{t("Select")}</MenuItem>;
  return (
    <>
      <div className="row-menus" onContextMenu={(e) => { e.preventDefault(); open(e.target as Element, placeOf(e)); }} {...fingers.handlers}>{children}</div>
      {c && !c.left && <FloatingMenu key={c.id} label={live.face(c).name} at={menu.at} close={close}><Part part="ConversationMenu" conversation={c}><ConversationActions conversation={c} close={close} />{selectItem}</Part></FloatingMenu>}
    </>
  );
}

/** placeOf is where a menu was asked for: by key that is at what has the focus. */
function placeOf(e: MouseEvent): Place {
  if (e.clientX || e.clientY) return { x: e.clientX, y: e.clientY };
  const r = (e.target as Element).getBoundingClientRect();
  return { x: r.left + 60, y: r.bottom - 12 };
}
