import { useEffect, useState } from "react";
import type { ConversationId, Failure, Invited } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { sizeText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Text } from "../text/Text.tsx";
import { explain, refusals } from "../ui/Toasts.tsx";

/** JoinDialog shows where an invitation leads to, and has the user join. */
export function JoinDialog({ code, close, go }: { code: string; close: () => void; go: (id: ConversationId) => void }) {
  const live = useLive();
  const [to, setTo] = useState<Invited | null>(null);
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);
  useEffect(() => { live.client.lookAtInvitation(code).then(setTo, (e: Failure) => setError(explain(e, refusals().join))); }, [live, code]);
  const known = to && live.client.conversation(to.conversation);
  const there = !!known && !known.left;

  async function join() {
    setBusy(true);
    try {
      go((there ? known : await live.client.join(code)).id);
    } catch (e) {
      setError(explain(e as Failure, refusals().join));
      setBusy(false);
    }
  }

  return (
    <Dialog title={t("Invitation")} close={close} footer={
      <>
        <button className="button plain" onClick={close}>{to ? t("Not now") : t("Close")}</button>
        {to && <button className="button primary" disabled={busy} onClick={join}>{there ? t("Open") : to.kind === "channel" ? t("Follow channel") : t("Join group")}</button>}
      </>
    }>
      {!to && !error && <span className="spinner" />}
      {to && (
        <div className="panel-head">
          <Avatar id={to.conversation} name={to.title} picture={to.picture} group size="huge" />
          <h3 dir="auto">{to.title}</h3>
          <p>{sizeText(to.kind, to.size)}</p>
          {to.description && <div className="description"><Text text={to.description} /></div>}
        </div>
      )}
      <p className="error-text" role="alert">{error}</p>
    </Dialog>
  );
}
