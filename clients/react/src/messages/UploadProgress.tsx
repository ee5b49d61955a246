import type { Draft, UploadProgress as Upload } from "@parleychat/client";
import { plainText } from "@parleychat/client/text";
import { useFile } from "../attachments/usefile.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { inputDirection } from "../text/direction.ts";
import { Icon } from "../ui/Icon.tsx";
import { uploadText } from "./draft-status.ts";

/** UploadProgress shows a draft whose files are not uploaded yet. */
export function UploadProgress({ draft, upload, cancel }: { draft: Draft; upload: Upload; cancel: () => void }) {
  const live = useLive("connection");
  const files = draft.attachments!;
  const first = files[0]!;
  const picture = useFile(live, draft.conversation, first.kind === "image" ? first.media : undefined);
  const name = files.length === 1 ? first.name : t("{count} file|{count} files", { count: files.length });
  return (
    <div className="upload">
      {picture.url ? <img src={picture.url} alt={name} onError={picture.failed} /> : <bdi className="one-line">{name}</bdi>}
      {draft.caption && <p dir={inputDirection(draft.caption, () => [])}>{plainText(draft.caption)}</p>}
      <div className="progress">
        <progress max={upload.size || 1} value={upload.sent} aria-label={t("Sending {name}", { name })} />
        <small>{uploadText(upload, live)}</small>
        <button className="icon-button" aria-label={t("Cancel upload")} onClick={cancel}>
          <Icon name="close" />
        </button>
      </div>
    </div>
  );
}
