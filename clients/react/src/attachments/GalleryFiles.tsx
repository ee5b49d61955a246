import { useEffect, useRef, useState } from "react";
import type { ConversationId, Kind, MediaId, Message } from "@parleychat/client";
import { attachedOf } from "../uploads/attached.ts";
import { File, Picture } from "./Attachment.tsx";
import { exactTime, sentAt } from "../base/format.ts";
import { perLocale, t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { pageSize, useAttachments } from "./use-attachments.ts";
import { Viewer } from "./lazy-viewer.tsx";

const monthFormat = perLocale((locale) => new Intl.DateTimeFormat(locale, { month: "long", year: "numeric" }));

const filesOf = (messages: readonly Message[], kinds: readonly Kind[]) =>
  messages.flatMap((message) =>
    attachedOf(message)
      .files.map((file, i) => ({ message, file, media: message.media[i]! }))
      .filter(({ file }) => kinds.includes(file.kind)),
  );

function byMonth<T extends { message: Message }>(files: readonly T[]): [string, T[]][] {
  const months: [string, T[]][] = [];
  for (const file of files) {
    const month = monthFormat().format(sentAt(file.message));
    if (months.at(-1)?.[0] !== month) months.push([month, []]);
    months.at(-1)![1].push(file);
  }
  return months;
}

interface Props {
  id: ConversationId;
  title: string;
  kinds: readonly Kind[];
  close: () => void;
}

/** GalleryFiles lists the files of some kinds by month, newest first, and adds more as the user nears the end. */
export function GalleryFiles({ id, title, kinds, close }: Props) {
  const live = useLive("people", "connection");
  const [count, setCount] = useState(pageSize);
  const [viewing, view] = useState<{ seq: number; media: MediaId } | null>(null);
  const found = useAttachments(id, kinds, (messages) => filesOf(messages, kinds).length < count);
  const shown = filesOf(found.messages, kinds).slice(0, count);
  const viewed = viewing && found.messages.find((m) => m.seq === viewing.seq);
  const tiles = kinds.includes("image");

  const end = useRef<HTMLDivElement>(null);
  const full = shown.length === count;
  useEffect(() => {
    if (!full) return;
    const near = { root: end.current!.parentElement, rootMargin: "200px" };
    const observer = new IntersectionObserver((entries) => entries.some((e) => e.isIntersecting) && setCount(count + pageSize), near);
    observer.observe(end.current!);
    return () => observer.disconnect();
  }, [full, count]);

  function status() {
    if (found.reading) return t("Loading…");
    if (found.retry && live.client.connection.status !== "online") return t("Older messages will load when you reconnect.");
    const goOn = found.retry ?? found.readArchive;
    if (goOn) {
      return (
        <button className="button plain" onClick={goOn}>
          {found.retry ? t("Try again") : t("Search older messages")}
        </button>
      );
    }
    if (found.ended && found.lacksEncrypted) return t("Encrypted messages that this device doesn’t have were not searched.");
    return shown.length === 0 && t("No files of this kind");
  }

  return (
    <>
      <div className="gallery" role="group" aria-label={title} tabIndex={0}>
        {byMonth(shown).map(([month, files]) => (
          <section key={month}>
            <h3>{month}</h3>
            <ul className={tiles ? "tiles" : "gallery-files"}>
              {files.map(({ message, media, file }) => (
                <li key={`${message.seq} ${media}`}>
                  {tiles ? (
                    <Picture {...{ id, live, media, file }} view={() => view({ seq: message.seq, media })} />
                  ) : (
                    <>
                      <File {...{ id, live, media, file }} />
                      <small>
                        <bdi>{live.name(message.from)}</bdi> · {exactTime(sentAt(message))}
                      </small>
                    </>
                  )}
                </li>
              ))}
            </ul>
          </section>
        ))}
        <div ref={end} className="gallery-end" role="status">
          {status()}
        </div>
      </div>
      {viewed && <Viewer message={viewed} media={viewing.media} items={found.messages} live={live} close={() => view(null)} done={close} />}
    </>
  );
}
