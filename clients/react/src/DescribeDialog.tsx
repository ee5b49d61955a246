import { useState, type SyntheticEvent } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { Avatar } from "./Avatar.tsx";
import { Dialog } from "./Dialog.tsx";
import { charactersOf } from "./format.ts";
import { t } from "./i18n.ts";
import { useLive } from "./live.ts";
import { PictureChoice } from "./PictureChoice.tsx";
import { explain } from "./Toasts.tsx";

const descriptionMax = 2000; // characters, as docs/PROTOCOL.md says

/** DescribeDialog changes what a group or channel says of itself. */
export function DescribeDialog({ conversation: c, description: before, close }: { conversation: Conversation; description: string; close: () => void }) {
  const live = useLive();
  const [picture, setPicture] = useState(c.picture);
  const [photo, setPhoto] = useState<Blob | null>(null); // uploaded on save; picture is its preview
  const [description, setDescription] = useState(before);
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  async function save(e: SyntheticEvent) {
    e.preventDefault();
    const text = description.trim();
    if (charactersOf(text) > descriptionMax) return setError(t("The description is too long."));
    setBusy(true);
    try {
      const reference = photo ? await live.client.uploadGroupPicture(c.id, photo) : picture;
      await live.client.describe(c.id, { ...(reference !== c.picture && { picture: reference }), ...(text !== before && { description: text }) });
      close();
    } catch (e) {
      setError(explain(e as Failure));
      setBusy(false);
    }
  }

  return (
    <Dialog title={c.kind === "channel" ? t("Edit channel info") : t("Edit group info")} close={close} footer={
      <>
        <button className="button plain" type="button" onClick={close}>{t("Cancel")}</button>
        <button className="button primary" form="describe" disabled={busy}>{t("Save")}</button>
      </>
    }>
      <form id="describe" className="field-stack" onSubmit={save}>
        <div className="profile-face">
          <Avatar {...live.face(c)} picture={picture} size="huge" />
          <PictureChoice removable={!!picture} change={(blob, preview) => { setPhoto(blob); setPicture(preview); setError(""); }} fail={setError} />
        </div>
        <label className="field"><span>{t("Description")}</span><textarea className="input" data-first rows={4} dir="auto" value={description} onChange={(e) => { setDescription(e.currentTarget.value); setError(""); }} /></label>
        {c.encrypted && <p className="lead">{t("The picture and description are not end-to-end encrypted.")}</p>}
        <p className="error-text" role="alert">{error}</p>
      </form>
    </Dialog>
  );
}
