import { useContext, type ReactNode } from "react";
import type { ConversationId, Draft, MediaId, Message } from "@parleychat/client";
import { attachedOf, thumbnailOf, type AttachedFile } from "../uploads/attached.ts";
import { Download } from "./Download.tsx";
import { durationOf, sizeOf } from "../base/format.ts";
import { highlighted, Matches } from "../text/highlight.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live, Person } from "../state/live.ts";
import { kindTitle } from "../text/summary.ts";
import { Text } from "../text/Text.tsx";
import { usePrefetchViewer } from "./lazy-viewer.tsx";
import { useFile } from "./usefile.ts";
import { VoiceNote } from "./lazy-voice.tsx";
import { Card } from "../text/Card.tsx";
import { Part } from "../ui/parts.tsx";

interface Props {
  message: Message | Draft;
  live: Live;
  view: ((media: MediaId) => void) | undefined; // shows it large
  mentions: readonly Person[];
  children: ReactNode; // the time
}

/** Attachment is a message's files: pictures and films, recordings to hear, documents to
 * fetch; and the caption. */
export function Attachment({ message: m, live, view, mentions, children }: Props) {
  const { caption, files } = attachedOf(m);
  const all = files.map((file) => ({ media: file.media, file }));
  const seen = all.filter(({ file }) => file.kind === "image" || file.kind === "video");
  const others = all.filter((f) => !seen.includes(f));
  const carded = "from" in m && m.card; // a draft shows its text
  const over = !carded && !caption && others.length === 0 && seen.length > 0; // the time stands on the picture
  const slot = ({ media, file }: (typeof all)[number], open: Props["view"], builtIn: ReactNode) => (
    <Part key={media} part="Attachment" message={m} file={file} getUrl={() => live.files.url(m.conversation, media)} view={open && (() => open(media))}>
      {builtIn}
    </Part>
  );
  return (
    <>
      {seen.length > 0 && (
        <div className={`pictures ${seen.length > 1 ? "many" : ""}`} style={seen.length > 1 ? {} : room(seen[0]!.file)}>
          {seen.map((f) => <div key={f.media}>{slot(f, view, <Picture {...f} id={m.conversation} live={live} view={view} />)}</div>)}
        </div>
      )}
      {others.map((f) => slot(f, undefined, <File {...f} id={m.conversation} live={live} />))}
      {carded ? <Card message={m} text={caption} mentions={mentions}>{children}</Card>
        : caption ? <Text text={caption} mentions={mentions} markdown={m.markdown}>{children}</Text> : <div className={over ? "over-picture" : "body"}>{children}</div>}
    </>
  );
}

const side = 320; // pixels on the screen

/** room is that of a picture before it is there, so that nothing moves when it comes. Very
 * long ones are cut. */
function room({ width = 0, height = 0 }: AttachedFile): Record<string, string> {
  if (!width || !height) return { width: "240px", aspectRatio: "4 / 3" };
  const ratio = Math.min(2.5, Math.max(0.6, width / height));
  const wide = Math.min(side, Math.max(140, width), side * ratio);
  return { width: `${Math.round(wide)}px`, aspectRatio: ratio.toFixed(3) };
}

interface FileProps {
  live: Live;
  id: ConversationId;
  media: MediaId;
  file: AttachedFile;
}

export function Picture({ live, id, media, file: f, view }: FileProps & Pick<Props, "view">) {
  const film = f.kind === "video";
  const src = useFile(live, id, film ? undefined : media);
  const thumbnail = thumbnailOf(f);
  usePrefetchViewer(!!view && !!src.url);
  return (
    <button className="picture" aria-label={film ? t("Play video") : t("View photo")} disabled={!view} onClick={() => view?.(media)}>
      {thumbnail && <img className="blurred" src={thumbnail} alt="" />}
      {src.url && <img src={src.url} alt="" decoding="async" onError={src.failed} />}
      {film && <span className="play"><Icon name="play" /></span>}
      {src.missing && <span className="missing">{t("Couldn’t load this file")}</span>}
    </button>
  );
}

export function File({ live, id, media, file: f }: FileProps) {
  const sound = f.kind === "audio";
  const onDemand = !sound && !!live.client.conversation(id)?.encrypted; // its URL costs a whole download
  const src = useFile(live, id, onDemand ? undefined : media);
  const matches = useContext(Matches);
  const name = f.name || kindTitle(f.kind);
  const about = [sound && f.duration ? durationOf(f.duration) : "", sizeOf(f.size)].filter(Boolean).join(" · ");
  if (sound && f.waveform && f.duration && !src.missing) return <VoiceNote file={f} media={media} url={src.url} failed={src.failed} />;
  return (
    <div className="file">
      <span className="file-icon"><Icon name={sound ? "play" : "file"} /></span>
      <span className="file-text"><bdi className="one-line">{highlighted(name, matches)}</bdi><small>{src.missing ? t("Couldn’t load this file") : about}</small></span>
      {(onDemand || src.url) && <Download live={live} id={id} media={media} url={src.url} name={name} label={t("Download {name}", { name })} />}
      {sound && src.url && <audio controls preload="none" src={src.url} onError={src.failed} />}
    </div>
  );
}
