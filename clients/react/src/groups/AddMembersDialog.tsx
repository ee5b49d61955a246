import { useState } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { PeoplePicker } from "../people/PeoplePicker.tsx";
import { explain, refusals } from "../ui/Toasts.tsx";

/** AddMembersDialog adds people to a group. */
export function AddMembersDialog({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const live = useLive();
  const [chosen, setChosen] = useState<string[]>([]);
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  async function add() {
    setBusy(true);
    setError("");
    try {
      await live.client.addMembers(c.id, chosen);
      close();
    } catch (e) {
      setError(explain(e as Failure, { ...refusals().add, ...(c.backendOwned && { group_full: t("The chat is full.") }) }));
      setBusy(false);
    }
  }

  return (
    <Dialog title={t("Add people")} close={close} tall footer={
      <>
        <button className="button plain" onClick={close}>{t("Cancel")}</button>
        <button className="button primary" disabled={chosen.length === 0 || busy} onClick={add}>{chosen.length > 0 ? t("Add {count}", { count: chosen.length }) : t("Add")}</button>
      </>
    }>
      <p className="error-text" role="alert">{error}</p>
      <PeoplePicker chosen={chosen} choose={setChosen} without={new Set((c.members ?? []).map((m) => m.user))} first />
    </Dialog>
  );
}
