import { useEffect, useRef, useState, type SyntheticEvent } from "react";
import type { Conversation } from "@parleychat/client";
import { charactersOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { attempt, toast } from "../ui/Toasts.tsx";

export const titleMax = 200; // characters, as docs/reference/protocol.md says

/** GroupTitle shows the name of a group or channel; who may, changes it here. */
export function GroupTitle({ conversation: c, may }: { conversation: Conversation; may: boolean }) {
  const live = useLive();
  const [text, setText] = useState<string | null>(null);
  const pencil = useRef<HTMLButtonElement>(null);
  const begun = useRef(false);
  useEffect(() => { // the focus goes back where it came from
    if (text === null && begun.current) pencil.current?.focus();
    begun.current = text !== null;
  }, [text === null]);
  if (text === null) {
    return (
      <h3 dir="auto">
        {live.face(c).name}
        {may && <button ref={pencil} className="icon-button rename" aria-label={c.kind === "channel" ? t("Rename channel") : c.backendOwned ? t("Rename chat") : t("Rename group")} onClick={() => setText(c.title)}><Icon name="pencil" /></button>}
      </h3>
    );
  }
  function save(e: SyntheticEvent) {
    e.preventDefault();
    const title = text!.trim();
    if (charactersOf(title) > titleMax) return toast(t("The name is too long."));
    setText(null);
    if (title && title !== c.title) void attempt(live.client.rename(c.id, title));
  }
  return (
    <form className="rename-form" onSubmit={save} onKeyDown={(e) => { if (e.key === "Escape") { e.preventDefault(); e.stopPropagation(); setText(null); } }}>
      <input className="input" aria-label={c.kind === "channel" ? t("Channel name") : c.backendOwned ? t("Name") : t("Group name")} dir="auto" autoComplete="off" ref={(i) => { if (i && document.activeElement !== i && !i.dataset.begun) { i.dataset.begun = "yes"; i.focus(); } }} value={text} onChange={(e) => setText(e.currentTarget.value)} />
      <button className="icon-button" aria-label={t("Save name")}><Icon name="check" /></button>
    </form>
  );
}
