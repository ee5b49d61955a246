import { useEffect, useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { ConversationRow } from "./ConversationRow.tsx";
import type { Live } from "../state/live.ts";
import { usePresencePolling } from "../presence/use-presence.ts";

const beyond = 6; // rows drawn above and below what is in sight

interface Props {
  rows: readonly Conversation[];
  open: ConversationId | null;
  go: (id: ConversationId) => void;
  selected: readonly ConversationId[] | undefined;
  live: Live;
  height: number; // of a row
  mentions: boolean;
  lead: ReactNode; // scrolls with the rows, above them
}

/** ConversationRows draws those in sight. Arrow keys move the focus, Enter opens. */
export function ConversationRows({ rows, open, go, selected, live, height, mentions, lead }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const [top, setTop] = useState(0);
  const [room, setRoom] = useState(900);
  const focusNext = useRef<ConversationId | null>(null);
  const [held, setHeld] = useState<ConversationId | null>(null); // has the focus, or gets it by Tab

  useLayoutEffect(() => {
    const watch = new ResizeObserver(() => setRoom(box.current?.clientHeight ?? 0));
    watch.observe(box.current!);
    return () => watch.disconnect();
  }, []);

  const from = Math.max(0, Math.floor(top / height) - beyond);
  const to = Math.min(rows.length, Math.ceil((top + room) / height) + beyond);
  const visible = rows.slice(from, to);
  const stop = [held, open].find((id) => id && visible.some((c) => c.id === id)) ?? visible[Math.min(visible.length - 1, from ? beyond : 0)]?.id;

  const wanted = visible.filter((c) => !c.preview && c.last > 0).map((c) => c.id);
  useEffect(() => {
    if (wanted.length === 0) return;
    const t = setTimeout(() => live.client.previews(wanted), 80); // not while it flies by
    return () => clearTimeout(t);
  }, [wanted.join()]);

  usePresencePolling(visible.flatMap((c) => c.peer?.user || []).sort());

  // What is opened comes into sight; what is closed gives the focus back to its row.
  const before = useRef<ConversationId | null>(null);
  useLayoutEffect(() => {
    if (open) reveal(rows.findIndex((c) => c.id === open));
    else if (document.activeElement === document.body) focusNext.current = before.current;
    before.current = open;
  }, [open]);

  useLayoutEffect(() => {
    if (!focusNext.current) return;
    const row = box.current!.querySelector<HTMLElement>(`[data-id="${focusNext.current}"]`);
    if (row) { focusNext.current = null; row.focus(); }
  });

  function move(e: KeyboardEvent) {
    const id = (document.activeElement as HTMLElement | null)?.dataset.id;
    const at = rows.findIndex((c) => c.id === id);
    const next = e.key === "ArrowDown" ? at + 1 : e.key === "ArrowUp" ? at - 1 : e.key === "Home" ? 0 : e.key === "End" ? rows.length - 1
      : e.key === "PageDown" ? at + Math.floor(room / height) : e.key === "PageUp" ? at - Math.floor(room / height) : null;
    if (at < 0 || next === null || e.altKey) return;
    e.preventDefault();
    const n = Math.max(0, Math.min(rows.length - 1, next));
    focusNext.current = rows[n]!.id;
    setHeld(rows[n]!.id);
    reveal(n);
  }

  function reveal(n: number) {
    const b = box.current!;
    const room = b.clientHeight;
    if (n < 0 || room === 0) return;
    const y = (b.lastElementChild as HTMLElement).offsetTop + n * height;
    if (y < b.scrollTop) b.scrollTop = y;
    else if (y + height > b.scrollTop + room) b.scrollTop = y + height - room;
    setTop(b.scrollTop);
  }

  return (
    <div className="rows" ref={box} onScroll={(e) => setTop(e.currentTarget.scrollTop)} onKeyDown={move}>
      {lead}
      <ul className="space" style={{ height: `${rows.length * height}px` }} role="list">
        {visible.map((c, i) => (
          <li className="row-place" key={c.id} style={{ height: `${height}px`, transform: `translateY(${(from + i) * height}px)` }} aria-setsize={rows.length} aria-posinset={from + i + 1}>
            <ConversationRow conversation={c} current={c.id === open} checked={selected?.includes(c.id)} mentions={mentions} stop={c.id === stop} go={go} focused={setHeld} />
          </li>
        ))}
      </ul>
    </div>
  );
}
