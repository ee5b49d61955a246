import "../styles/viewer.css";
import { useContext, useLayoutEffect, useRef, useState } from "react";
import type { SlideData } from "photoswipe";
import type { Item, MediaId, Message } from "@parleychat/client";
import { attachedOf, thumbnailOf, type AttachedFile } from "../uploads/attached.ts";
import { Download } from "./Download.tsx";
import { exactTime, sentAt } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { plainText } from "@parleychat/client/text";
import { directed, directionOf } from "../text/direction.ts";
import { mentionedIn } from "../text/everyone.ts";
import { useFile } from "./usefile.ts";
import { may } from "../base/may.ts";
import { inputKey } from "../base/thread.ts";
import { CloseOnBackContext } from "../state/back.ts";
import { useFeatures } from "../state/features.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { ForwardDialog } from "../ui/on-demand.tsx";
import { openSlides, type Slides } from "./slides.ts";

export interface Props {
  message: Message;
  media: MediaId | undefined; // which one is shown first
  items: readonly Item[]; // among which the arrow keys go on
  live: Live;
  close: () => void;
  done?: () => void; // called in place of close after Reply or Forward
}

interface Seen {
  readonly message: Message;
  readonly media: MediaId;
  readonly file: AttachedFile;
}

/** Viewer shows pictures and films as large as there is room. */
export function Viewer({ message, media, items, live, close, done = close }: Props) {
  const [all] = useState(() => seenIn(items.some((i) => i === message) ? items : [message]));
  const [at, setAt] = useState(() => Math.max(0, all.findIndex((s) => s.message.seq === message.seq && (!media || s.media === media))));
  const box = useRef<HTMLDialogElement>(null);
  const place = useRef<HTMLDivElement>(null);
  const slides = useRef<Slides | null>(null);
  const [forwarding, setForwarding] = useState(false);
  const offers = useFeatures();
  const thread = useThreadRoot(message.conversation);
  const c = live.client.conversation(message.conversation);
  const now = all[at];
  const m = now?.message ?? message;
  const go = (step: number) => slides.current!.show(at + step);

  useLayoutEffect(() => {
    const before = document.activeElement as HTMLElement | null;
    const d = box.current!;
    d.showModal();
    d.querySelector<HTMLElement>("[data-first]")!.focus();
    const opened = openSlides({ place: place.current!, placeholders: all.map(placeholder), first: at, moved: setAt, close });
    slides.current = opened;
    return () => { opened.destroy(); d.close(); before?.focus?.({ preventScroll: true }); };
  }, []);

  const closeOnBack = useContext(CloseOnBackContext);
  useLayoutEffect(() => closeOnBack?.(close), []);

  function reply() {
    const input = inputKey(m.conversation, thread);
    done();
    live.edit(input, null);
    live.answer(input, m);
  }

  const { caption } = attachedOf(m);
  return (
    <dialog
      ref={box} className="viewer" aria-label={t("Photos and videos")}
      onCancel={(e) => { e.stopPropagation(); if (e.target === box.current) { e.preventDefault(); close(); } }}
    >
      <header>
        <span className="viewer-who"><bdi className="one-line">{live.name(m.from)}</bdi><small>{exactTime(sentAt(m))}</small></span>
        {now?.file.kind === "image" && <button className="icon-button" aria-label={t("Zoom")} onClick={() => slides.current!.toggleZoom()}><Icon name="search" /></button>}
        {offers("replies") && c && may.writeIn(c, thread) && <button className="icon-button" aria-label={t("Reply")} onClick={reply}><Icon name="reply" /></button>}
        {offers("forwarding") && may.forward(m) && <button className="icon-button" aria-label={t("Forward")} onClick={() => setForwarding(true)}><Icon name="forward" /></button>}
        {now && <Save key={at} {...now} live={live} />}
        <button className="icon-button" data-first aria-label={t("Close")} onClick={close}><Icon name="close" /></button>
      </header>
      <div ref={place} className="viewer-slides" />
      {all.map((seen, i) => Math.abs(i - at) <= 1 && <Large key={i} {...seen} live={live} shown={i === at} loaded={(slide) => slides.current!.fill(i, slide)} />)}
      {at > 0 && <button className="icon-button viewer-step before" aria-label={t("Previous")} onClick={() => go(-1)}><Icon name="back" /></button>}
      {at < all.length - 1 && <button className="icon-button viewer-step after" aria-label={t("Next")} onClick={() => go(1)}><Icon name="next" /></button>}
      {caption && <p className="viewer-caption" dir="auto">{directed(plainText(caption), directionOf(caption, () => mentionedIn(m, live)))}</p>}
      {forwarding && <ForwardDialog messages={[m]} live={live} close={() => setForwarding(false)} done={done} />}
    </dialog>
  );
}

function placeholder({ file }: Seen): SlideData {
  const { kind, thumbnail, width, height } = file;
  return kind === "image" && thumbnail && width && height ? { src: thumbnailOf(file), width, height } : { html: "" };
}

function seenIn(items: readonly Item[]): Seen[] {
  return items.flatMap((message) => {
    if (message.type !== "message" || message.deleted) return [];
    const { files } = attachedOf(message);
    return message.media.map((media, i) => ({ message, media, file: files[i]! })).filter(({ file }) => file?.kind === "image" || file?.kind === "video");
  });
}

function Save({ message: m, media, file, live }: Seen & { live: Live }) {
  const { url } = useFile(live, m.conversation, media);
  return url ? <Download live={live} id={m.conversation} media={media} url={url} name={file.name || "file"} label={t("Download")} /> : null;
}

/** Large plays a video above its empty slide, or loads a picture for its slide. The size that the sender states can be wrong. */
function Large({ message: m, media, file, live, shown, loaded }: Seen & { live: Live; shown: boolean; loaded: (slide: SlideData) => void }) {
  const video = file.kind === "video";
  const src = useFile(live, m.conversation, video && !shown ? undefined : media);
  const alt = attachedOf(m).caption || t("Photo");
  return (
    <div className="viewer-place">
      {src.url && video && shown && <video src={src.url} controls autoPlay onError={src.failed} />}
      {src.url && !video && (
        <img
          src={src.url} alt="" onError={src.failed}
          onLoad={({ currentTarget: i }) => loaded({ src: src.url, alt, width: i.naturalWidth, height: i.naturalHeight })}
        />
      )}
      {src.missing && shown && <p>{t("Couldn’t load this file.")}</p>}
    </div>
  );
}
