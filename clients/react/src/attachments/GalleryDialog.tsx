import "../styles/gallery.css";
import { useState } from "react";
import type { Conversation, MediaId, Message } from "@parleychat/client";
import { attachedOf } from "../uploads/attached.ts";
import { File, Picture } from "./Attachment.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { exactTime, sentAt } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { useAttachments } from "./use-attachments.ts";
import { Viewer } from "./lazy-viewer.tsx";

const pageSize = 24; // files
const stride = 5000; // messages that one click may read

const tabOf = { image: "visual", video: "visual", document: "documents", audio: "audio" } as const;
type Tab = (typeof tabOf)[keyof typeof tabOf];

const tabs = (): [Tab, string][] => [
  ["visual", t("Photos and videos")],
  ["documents", t("Documents")],
  ["audio", t("Audio")],
];

const filesOf = (messages: readonly Message[], tab: Tab) =>
  messages.flatMap((message) =>
    attachedOf(message)
      .files.map((file, i) => ({ message, file, media: message.media[i]! }))
      .filter(({ file }) => tabOf[file.kind as keyof typeof tabOf] === tab),
  );

/** GalleryDialog lists a conversation's attachments by kind, newest first, one page at a time. */
export function GalleryDialog({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const live = useLive("people");
  const [tab, setTab] = useState<Tab>("visual");
  const [page, setPage] = useState(0);
  const [floor, setFloor] = useState(c.last - stride); // reading pauses at this sequence number
  const [viewing, view] = useState<{ message: Message; media: MediaId } | null>(null);
  const end = (page + 1) * pageSize;
  const { messages, from, complete, status } = useAttachments(
    c.id,
    (found) => found.from > floor && filesOf(found.messages, tab).length <= end,
  );
  const all = filesOf(messages, tab);
  const shown = all.slice(end - pageSize, end);
  const viewed = viewing && messages.find((m) => m.seq === viewing.message.seq);

  function older() {
    if (all.length >= end) setPage(page + 1);
    setFloor(from - stride);
  }

  const note =
    status === "reading"
      ? t("Loading…")
      : status === "failed"
        ? t("Older messages will load when you reconnect.")
        : shown.length > 0
          ? ""
          : complete
            ? t("No files of this kind")
            : t("No files of this kind in the messages checked so far");
  return (
    <Dialog
      title={t("Media and files")}
      close={close}
      tall
      flush
      footer={
        <>
          <button className="button plain" disabled={page === 0} onClick={() => setPage(page - 1)}>
            {t("Newer")}
          </button>
          <button className="button plain" disabled={all.length <= end && (complete || status !== "idle")} onClick={older}>
            {t("Older")}
          </button>
        </>
      }
    >
      <div className="search-scope" role="group" aria-label={t("Kind of file")}>
        {tabs().map(([name, title]) => (
          <button
            key={name}
            aria-pressed={name === tab}
            onClick={() => {
              setTab(name);
              setPage(0);
            }}
          >
            {title}
          </button>
        ))}
      </div>
      <div className="gallery" key={`${tab} ${page}`}>
        <ul className={tab === "visual" ? "tiles" : "gallery-files"}>
          {shown.map(({ message, media, file }) => (
            <li key={`${message.seq} ${media}`}>
              {tab === "visual" ? (
                <Picture id={c.id} {...{ live, media, file }} view={() => view({ message, media })} />
              ) : (
                <>
                  <File id={c.id} {...{ live, media, file }} />
                  <small>
                    <bdi>{live.name(message.from)}</bdi> · {exactTime(sentAt(message))}
                  </small>
                </>
              )}
            </li>
          ))}
        </ul>
        <p role="status">{note}</p>
      </div>
      {viewed && <Viewer message={viewed} media={viewing.media} items={messages} live={live} close={() => view(null)} done={close} />}
    </Dialog>
  );
}
