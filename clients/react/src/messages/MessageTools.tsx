import { useEffect, useRef, useState, type RefObject, type WheelEvent } from "react";
import type { Message } from "@parleychat/client";
import type { Act } from "../state/actions.ts";
import { touch } from "../base/device.ts";
import { language, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Place } from "../ui/Menu.tsx";
import { QuickReactions } from "../reactions/QuickReactions.tsx";
import type { MessageActions } from "../ui/slots.ts";
import { openThreadText } from "../threads/thread-texts.ts";
import { useLive } from "../state/live.ts";
import { Part } from "../ui/parts.tsx";

interface Props {
  box: RefObject<HTMLElement | null>; // in which the messages scroll
  find: (seq: number) => Message | null | undefined;
  actionsOf: (m: Message) => MessageActions;
  act: Act;
  menu: (seq: number, at: Place, emoji: boolean) => void;
}

/** Where the tools stand: at the side of a message. */
interface Beside {
  readonly seq: number;
  readonly right: boolean; // the message is at the right edge
  readonly top: number;
  readonly side: number; // free pixels between the pane's edge and the message
}

let started = false;

const menuWidth = 240;
const room = { tools: 116, withThread: 146, quick: 276 }; // pixels that they need

/**
 * MessageTools stand beside the message under the mouse. There is one set for all messages;
 * fingers and keys have the message's menu.
 */
export function MessageTools({ box, find, actionsOf, act, menu }: Props) {
  const { client } = useLive();
  const [at, setAt] = useState<Beside | null>(null);
  const [quick, setQuick] = useState(false);
  const self = useRef<HTMLDivElement>(null);

  useEffect(() => {
    const b = box.current!;
    const pane = b.parentElement!;
    const beside = (bubble: Element, seq: number): Beside => {
      const right = bubble.parentElement!.classList.contains("own") === (language().dir === "ltr");
      const [r, p] = [bubble.getBoundingClientRect(), pane.getBoundingClientRect()];
      return { seq, right, top: Math.max(4, r.top - p.top), side: right ? p.right - r.left : r.right - p.left };
    };
    // A message grows when its file can be fetched: they must not stand on the link.
    const grown = new ResizeObserver(([of]) => setAt((now) => (now && of!.target.isConnected ? beside(of!.target, now.seq) : now)));
    const hide = () => { grown.disconnect(); setAt(null); setQuick(false); };
    const over = (e: PointerEvent) => show(e.pointerType === "mouse" ? (e.target as Element).closest<HTMLElement>("li[data-seq]") : null);
    const show = (row: HTMLElement | null) => {
      const bubble = row?.querySelector(".bubble");
      if (!bubble) return hide();
      const seq = Number(row!.dataset.seq);
      setAt((now) => {
        if (now?.seq === seq) return now;
        grown.disconnect();
        grown.observe(bubble);
        return beside(bubble, seq);
      });
    };
    const left = (e: PointerEvent) => { if (!pane.contains(e.relatedTarget as Node | null)) hide(); };
    if (!started && !touch()) show(b.querySelector("li[data-seq]:hover")); // the mouse can arrive before this code
    started = true;
    b.addEventListener("pointerover", over);
    b.addEventListener("scroll", hide);
    pane.addEventListener("pointerleave", left);
    return () => {
      grown.disconnect();
      b.removeEventListener("pointerover", over);
      b.removeEventListener("scroll", hide);
      pane.removeEventListener("pointerleave", left);
    };
  }, [box]);
  useEffect(() => setQuick(false), [at?.seq]);

  const m = at && find(at.seq);
  const conversation = m && client.conversation(m.conversation);
  if (!at || !m || !conversation) return null;
  const open = (emoji: boolean) => {
    const r = self.current!.getBoundingClientRect();
    setAt(null);
    const left = at.right ? r.right - menuWidth : r.left;
    menu(m.seq, { x: language().dir === "rtl" ? left + menuWidth : left, y: r.top }, emoji);
  };
  const done: Act = (what, m, e) => { setAt(null); act(what, m, e); };
  const width = box.current!.parentElement!.clientWidth;
  const gap = Math.min(at.side + 6, width - (quick ? room.quick : room.tools));
  const roomy = width - gap >= room.withThread; // otherwise a fourth button would cover the message
  // They do not scroll with the messages, and so would keep the wheel from them.
  const wheel = (e: WheelEvent) => box.current!.scrollBy({ top: e.deltaY * (e.deltaMode === globalThis.WheelEvent.DOM_DELTA_LINE ? 20 : 1), behavior: "instant" });
  return (
    <div className="tools-place" ref={self} onWheel={wheel} style={{ top: `${at.top}px`, [at.right ? "right" : "left"]: `${gap}px` }}>
      <Part part="MessageTools" message={m} conversation={conversation} actions={actionsOf(m)} openMenu={() => open(false)}><div className="tools">{quick
        ? <QuickReactions message={m} act={done} more={() => open(true)} />
        : (
          <>
            {actionsOf(m).react && <button tabIndex={-1} aria-label={t("React")} onPointerEnter={() => setQuick(true)} onClick={() => setQuick(true)}><Icon name="smile" /></button>}
            {actionsOf(m).reply && <button tabIndex={-1} aria-label={t("Reply")} onClick={() => done("reply", m)}><Icon name="reply" /></button>}
            {roomy && actionsOf(m).openThread && <button tabIndex={-1} aria-label={openThreadText(m)} onClick={() => done("thread", m)}><Icon name="thread" /></button>}
            <button tabIndex={-1} aria-label={t("Message options")} onClick={() => open(false)}><Icon name="dots" /></button>
          </>
        )}</div></Part>
    </div>
  );
}
