import { useState, type SyntheticEvent } from "react";
import type { ConversationId, Failure } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { EncryptionSwitch } from "../encryption/EncryptionSwitch.tsx";
import { charactersOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { PeoplePicker } from "../people/PeoplePicker.tsx";
import { explain, refusals } from "../ui/Toasts.tsx";
import { titleMax } from "./GroupTitle.tsx";

interface Props {
  kind: "group" | "channel";
  encrypt?: boolean; // the user has already chosen encryption
  close: () => void;
  go: (id: ConversationId) => void;
}

/** NewGroupDialog makes a group: its name, and who belongs from the start. A channel is
 * followed later, by invitation. */
export function NewGroupDialog({ kind, encrypt = false, close, go }: Props) {
  const live = useLive();
  const [title, setTitle] = useState("");
  const [chosen, setChosen] = useState<string[]>([]);
  const [encrypted, setEncrypted] = useState(encrypt);
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  async function make(e: SyntheticEvent) {
    e.preventDefault();
    const name = title.trim();
    if (!name || busy) return;
    if (charactersOf(name) > titleMax) return setError(t("The name is too long."));
    setBusy(true);
    setError("");
    try {
      go((await (kind === "group" ? live.client.createGroup(name, chosen, { encrypted }) : live.client.createChannel(name))).id);
    } catch (e) {
      setError(explain(e as Failure, refusals().create));
      setBusy(false);
    }
  }

  return (
    <Dialog
      title={kind === "group" ? t("New group") : t("New channel")}
      close={close}
      tall={kind === "group"}
      footer={
        <>
          <button className="button plain" type="button" onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button primary" form="new-group" disabled={!title.trim() || busy}>
            {busy ? t("Creating…") : kind === "group" ? t("Create group") : t("Create channel")}
          </button>
        </>
      }
    >
      {kind === "group" && <EncryptionSwitch on={encrypted} set={setEncrypted} />}
      <form id="new-group" className="field-stack" onSubmit={make}>
        <label className="field">
          <span>{kind === "channel" ? t("Channel name") : t("Group name")}</span>
          <input
            className="input"
            data-first
            autoComplete="off"
            dir="auto"
            value={title}
            onChange={(e) => {
              setTitle(e.currentTarget.value);
              setError("");
            }}
          />
        </label>
        <p className="error-text" role="alert">
          {error}
        </p>
        {kind === "group" ? (
          <PeoplePicker chosen={chosen} choose={setChosen} />
        ) : (
          <p className="lead">{t("Only admins can post in a channel. Add followers or invite them with a link.")}</p>
        )}
      </form>
    </Dialog>
  );
}
