import { useEffect, useState } from "react";
import { readAttachments, type Edit, type Failure, type Message } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { exactTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { Text } from "../text/Text.tsx";
import { explain } from "../ui/Toasts.tsx";

/** EditsDialog shows what a message has said, the newest first. */
export function EditsDialog({ message: m, live, close }: { message: Message; live: Live; close: () => void }) {
  const [edits, setEdits] = useState<readonly Edit[] | null>(null);
  const [error, setError] = useState("");
  useEffect(() => { live.client.edits(m.conversation, m.seq).then(setEdits, (e: Failure) => setError(explain(e))); }, [live, m]);
  return (
    <Dialog title={t("Edit history")} close={close}>
      {error && <p className="error-text" role="alert">{error}</p>}
      {!edits && !error && <span className="spinner" />}
      <ol className="edits">
        {edits?.toReversed().map((e, i) => (
          <li key={i}>
            <small>{i === edits.length - 1 ? t("Original") : exactTime(e.at.getTime())}</small>
            <Text markdown={m.markdown} text={e.text ?? readAttachments(e.data, m.media).caption ?? ""} />
          </li>
        ))}
      </ol>
    </Dialog>
  );
}
