import "../styles/gallery.css";
import { useState } from "react";
import type { Conversation, Kind } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { GalleryFiles } from "./GalleryFiles.tsx";

const tabs = (): { title: string; kinds: Kind[] }[] => [
  { title: t("Photos and videos"), kinds: ["image", "video"] },
  { title: t("Documents"), kinds: ["document"] },
  { title: t("Audio"), kinds: ["audio"] },
];

/** GalleryDialog lists a conversation's attachments by kind. */
export function GalleryDialog({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const [tab, setTab] = useState(0);
  return (
    <Dialog title={t("Media and files")} close={close} tall flush>
      <div className="search-scope" role="group" aria-label={t("Kind of file")}>
        {tabs().map(({ title }, i) => (
          <button key={i} aria-pressed={i === tab} onClick={() => setTab(i)}>
            {title}
          </button>
        ))}
      </div>
      <GalleryFiles key={`${c.id} ${tab}`} id={c.id} {...tabs()[tab]!} close={close} />
    </Dialog>
  );
}
