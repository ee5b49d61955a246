import type { Conversation, Draft } from "@parleychat/client";
import { Body } from "./Body.tsx";
import { PendingRow } from "./PendingRow.tsx";
import { Quote } from "../text/Quote.tsx";
import { sizeOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import type { Timeline } from "../state/timeline.ts";
import { explain } from "../ui/Toasts.tsx";
import { topic, type Upload } from "../uploads/uploads.ts";

/** UploadBubble is a message in the upload queue: its progress, and what to do if it was refused. */
export function UploadBubble({
  upload: u,
  conversation,
  timeline,
  live,
}: {
  upload: Upload;
  conversation: Conversation;
  timeline: Timeline;
  live: Live;
}) {
  useLive(topic(u), "connection");
  const { replyTo } = u.extras;
  const draft: Draft = {
    ...u.extras,
    id: u.id,
    conversation: u.conversation,
    kind: u.files[0]?.about.kind ?? "text",
    text: u.caption,
    status: u.error ? "failed" : "queued",
    createdAt: new Date(u.at),
  };
  const actions = { retry: u.error ? () => void live.uploads.again(u) : undefined, discard: () => void live.uploads.discard(u) };
  return (
    <PendingRow
      draft={draft}
      conversation={conversation}
      actions={actions}
      first
      last
      className=""
      failure={u.error && `${t("Not sent.")} ${explain(u.error)}`}
      content={(time) => (
        <>
          {replyTo && <Quote message={timeline.message(replyTo)} live={live} />}
          {u.files.length > 0 ? (
            <Files upload={u} live={live} />
          ) : (
            <Body message={draft} conversation={conversation} actions={actions} live={live} time={time} />
          )}
        </>
      )}
    />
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
    <div className="upload">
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
  );
}
