import { useEffect, useRef, useState } from "react";
import type { Item, MediaId, Message } from "@parleychat/client";
import { attachedOf, thumbnailOf, type AttachedFile } from "../uploads/attached.ts";
import { Download } from "./Download.tsx";
import { exactTime, sentAt } from "../base/format.ts";
import { mirror, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { plainText } from "@parleychat/client/text";
import { useFile } from "./usefile.ts";

interface Props {
  message: Message;
  media: MediaId | undefined; // which one is shown first
  items: readonly Item[]; // among which the arrow keys go on
  live: Live;
  close: () => void;
}

interface Seen {
  readonly message: Message;
  readonly media: MediaId;
  readonly file: AttachedFile;
}

/** Viewer shows pictures and films as large as there is room. */
export function Viewer({ message, media, items, live, close }: Props) {
  const [all] = useState(() => seenIn(items.some((i) => i === message) ? items : [message]));
  const [at, setAt] = useState(() => Math.max(0, all.findIndex((s) => s.message.seq === message.seq && (!media || s.media === media))));
  const box = useRef<HTMLDialogElement>(null);
  const now = all[at];
  const go = (step: number) => setAt(Math.min(all.length - 1, Math.max(0, at + step)));

  useEffect(() => {
    const before = document.activeElement as HTMLElement | null;
    const d = box.current!;
    d.showModal();
    return () => { d.close(); before?.focus?.({ preventScroll: true }); };
  }, []);

  const { caption } = attachedOf(now?.message ?? message);
  return (
    <dialog
      ref={box} className="viewer" aria-label={t("Photos and videos")}
      onCancel={(e) => { e.preventDefault(); e.stopPropagation(); close(); }}
      onKeyDown={(e) => { if (e.key === "ArrowLeft") go(mirror(-1)); if (e.key === "ArrowRight") go(mirror(1)); }}
    >
      {now && <Large key={now.media} {...now} live={live} close={close} />}
      {at > 0 && <button className="icon-button viewer-step before" aria-label={t("Previous")} onClick={() => go(-1)}><Icon name="back" /></button>}
      {at < all.length - 1 && <button className="icon-button viewer-step after" aria-label={t("Next")} onClick={() => go(1)}><Icon name="next" /></button>}
      {caption && <p className="viewer-caption" dir="auto">{plainText(caption)}</p>}
    </dialog>
  );
}

function seenIn(items: readonly Item[]): Seen[] {
  return items.flatMap((message) => {
    if (message.type !== "message" || message.deleted) return [];
    const { files } = attachedOf(message);
    return message.media.map((media, i) => ({ message, media, file: files[i]! })).filter(({ file }) => file?.kind === "image" || file?.kind === "video");
  });
}

function Large({ message: m, media, file, live, close }: Seen & { live: Live; close: () => void }) {
  const src = useFile(live, m.conversation, media);
  return (
    <>
      <header>
        <span className="viewer-who"><bdi className="one-line">{live.name(m.from)}</bdi><small>{exactTime(sentAt(m))}</small></span>
        {src.url && <Download live={live} id={m.conversation} media={media} url={src.url} name={file.name || "file"} label={t("Download")} />}
        <button className="icon-button" aria-label={t("Close")} onClick={close}><Icon name="close" /></button>
      </header>
      <div className="viewer-place" onClick={(e) => { if (e.target === e.currentTarget) close(); }}>
        {file.kind === "video"
          ? src.url && <video src={src.url} controls autoPlay onError={src.failed} />
          : <img src={src.url || thumbnailOf(file)} alt={attachedOf(m).caption || t("Photo")} width={file.width || undefined} height={file.height || undefined} onError={src.url ? src.failed : undefined} />}
        {src.missing && <p>{t("Couldn’t load this file.")}</p>}
      </div>
    </>
  );
}
