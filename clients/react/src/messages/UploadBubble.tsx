import { DraftBubble } from "./DraftBubble.tsx";
import { sizeOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import type { Timeline } from "../state/timeline.ts";
import { explain } from "../ui/Toasts.tsx";
import { topic, type Upload } from "../uploads/uploads.ts";

/** UploadBubble is a message in the upload queue: its progress, and what to do if it was refused. */
export function UploadBubble({ upload: u, timeline, live }: { upload: Upload; timeline: Timeline; live: Live }) {
  useLive(topic(u), "connection");
  const { replyTo } = u.extras;
  return (
    <>
      {u.files.length > 0 ? (
        <Files upload={u} live={live} />
      ) : (
        <DraftBubble
          live={live}
          answered={replyTo ? timeline.message(replyTo) : undefined}
          first
          last
          draft={{
            ...u.extras,
            id: u.id,
            conversation: u.conversation,
            kind: "text",
            text: u.caption,
            status: "queued",
            createdAt: new Date(u.at),
          }}
        />
      )}
      {u.error && (
        <div className="failed-line" role="alert">
          <span>
            {t("Not sent.")} {explain(u.error)}
          </span>
          <button className="button plain small" onClick={() => live.uploads.again(u)}>
            {t("Resend")}
          </button>
          <button className="button danger small" onClick={() => live.uploads.discard(u)}>
            {t("Discard")}
          </button>
        </div>
      )}
    </>
  );
}

function Files({ upload: u, live }: { upload: Upload; live: Live }) {
  const name = u.files.length === 1 ? u.files[0]!.about.name : t("{count} file|{count} files", { count: u.files.length });
  const { status } = live.client.connection;
  const state =
    status === "offline" || status === "connecting"
      ? t("Waiting for connection")
      : u.failures > 0 && u.sent === 0
        ? t("Upload failed. Retrying…")
        : t("{sent} of {total}", { sent: sizeOf(u.sent) || t("{size} kB", { size: 0 }), total: sizeOf(u.size) });
  return (
    <div className="message own first last">
      <div className="bubble upload">
        {u.picture ? <img src={u.picture} alt={name} /> : <bdi className="one-line">{name}</bdi>}
        {!u.error && (
          <div className="progress">
            <progress max={u.size || 1} value={u.sent} aria-label={t("Sending {name}", { name })} />
            <small>{state}</small>
            <button className="icon-button" aria-label={t("Cancel upload")} onClick={() => live.uploads.discard(u)}>
              <Icon name="close" />
            </button>
          </div>
        )}
      </div>
    </div>
  );
}
