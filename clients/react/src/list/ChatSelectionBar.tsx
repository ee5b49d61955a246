import { useContext, useEffect, useRef, useState } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { mutedNow, muteFor } from "../base/mute.ts";
import { CloseOnBackContext } from "../state/back.ts";
import { useLive } from "../state/live.ts";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { attempt, toast } from "../ui/Toasts.tsx";
import { changeAll, markAllRead } from "./bulk-actions.ts";

interface Props {
  selected: readonly ConversationId[];
  /** The rows of the list, for "Select all". */
  shown: readonly Conversation[];
  select: (ids: readonly ConversationId[]) => void;
  close: () => void;
}

/** ChatSelectionBar reads, mutes or archives the selected conversations. After a failure they stay selected. */
export function ChatSelectionBar({ selected, shown, select, close }: Props) {
  const { client } = useLive("list");
  const bar = useListKeyboard(close);
  const closeOnBack = useContext(CloseOnBackContext);
  useEffect(() => closeOnBack?.(close), []);
  const [busy, setBusy] = useState(false);
  const chats = selected.flatMap((id) => client.conversation(id) ?? []).filter((c) => !c.left);
  const all = (test: (c: Conversation) => unknown) => chats.length > 0 && chats.every(test);
  const [muted, archived] = [all(mutedNow), all((c) => c.archived)];
  const ids = new Set(selected);
  const complete = shown.length > 0 && shown.every((c) => ids.has(c.id));

  const mute = () => changeAll(chats, (c) => client.mute(c.id, muted ? null : muteFor("always")));
  async function archive() {
    await changeAll(chats, (c) => client.archive(c.id, !archived));
    toast(archived ? t("Unarchived") : t("Archived"));
  }
  const disabled = busy || chats.length === 0;
  async function run(work: () => Promise<void>) {
    if (disabled) return;
    setBusy(true);
    const done = await attempt(work());
    setBusy(false);
    if (done && bar.current) close();
  }
  const action = (icon: IconName, label: string, work: () => Promise<void>) => (
    <button className="icon-button" aria-label={label} title={label} aria-disabled={disabled} onClick={() => void run(work)}>
      <Icon name={icon} />
    </button>
  );
  return (
    <div className="bar chat-selection" ref={bar} role="group" aria-label={t("Select chats")} aria-busy={busy}>
      <button
        className="icon-button"
        role="checkbox"
        aria-checked={complete}
        aria-label={t("Select all")}
        title={t("Select all")}
        onClick={() => select(complete ? [] : shown.map((c) => c.id))}
      >
        <span className={busy ? "spinner" : "box"}>{complete && !busy && <Icon name="check" />}</span>
      </button>
      <h1 className="grow" aria-live="polite">
        {t("{count} selected|{count} selected#chats", { count: chats.length })}
      </h1>
      {action("envelope", t("Mark as read"), () => markAllRead(client, chats))}
      {action(muted ? "bell" : "muted", muted ? t("Unmute") : t("Mute"), mute)}
      {action("archive", archived ? t("Unarchive") : t("Archive"), archive)}
      <button className="icon-button" aria-label={t("Cancel selection")} title={t("Cancel selection")} onClick={close}>
        <Icon name="close" />
      </button>
    </div>
  );
}

/** Keeps the focus in the list when the bar replaces the header and when it goes, and has Escape cancel the selection. */
function useListKeyboard(close: () => void) {
  const bar = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const list = bar.current!.closest("nav")!;
    const focus = () => {
      if (document.activeElement !== document.body) return;
      (list.querySelector<HTMLElement>('.conversation[tabindex="0"]') ?? list.querySelector("button"))?.focus({ preventScroll: true });
    };
    const escape = (e: KeyboardEvent) => {
      if (e.key !== "Escape" || (e.target as Element).closest("input, [role=menu]")) return;
      e.preventDefault();
      close();
    };
    focus();
    list.addEventListener("keydown", escape);
    return () => {
      list.removeEventListener("keydown", escape);
      focus();
    };
  }, []);
  return bar;
}
