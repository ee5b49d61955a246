import { useState } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { Dialog } from "./Dialog.tsx";
import { useLive } from "./live.ts";
import { PeoplePicker } from "./PeoplePicker.tsx";
import { explain, refusals } from "./Toasts.tsx";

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
      setError(explain(e as Failure, refusals.add));
      setBusy(false);
    }
  }

  return (
    <Dialog title="Add people" close={close} tall footer={
      <>
        <button className="button plain" onClick={close}>Cancel</button>
        <button className="button primary" disabled={chosen.length === 0 || busy} onClick={add}>Add{chosen.length > 0 && ` ${chosen.length}`}</button>
      </>
    }>
      <p className="error-text" role="alert">{error}</p>
      <PeoplePicker chosen={chosen} choose={setChosen} without={new Set((c.members ?? []).map((m) => m.user))} first />
    </Dialog>
  );
}
