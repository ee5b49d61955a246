import { useState, type SyntheticEvent } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { bytesOf, charactersOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { picture as pictureOf } from "../base/links.ts";
import { useLive } from "../state/live.ts";
import { PictureChoice } from "../people/PictureChoice.tsx";
import { explain } from "../ui/Toasts.tsx";

const descriptionMax = 2000; // characters, as docs/reference/protocol.md says

/** DescribeDialog changes what a group or channel says of itself. */
export function DescribeDialog({
  conversation: c,
  description: current,
  close,
}: {
  conversation: Conversation;
  description: string;
  close: () => void;
}) {
  const live = useLive();
  const [before] = useState({ picture: c.picture, description: current }); // so that saving keeps what others change meanwhile
  const [picture, setPicture] = useState(before.picture);
  const [photo, setPhoto] = useState<Blob | null>(null); // uploaded on save; picture is its preview
  const [description, setDescription] = useState(before.description);
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  async function save(e: SyntheticEvent) {
    e.preventDefault();
    const text = description.trim();
    const url = picture.trim();
    if (!photo && url && url !== before.picture && (bytesOf(url) > 512 || !pictureOf(url)))
      return setError(t("The picture must be an HTTPS URL of up to 512 characters."));
    if (charactersOf(text) > descriptionMax) return setError(t("The description is too long."));
    setBusy(true);
    try {
      const reference = photo ? await live.client.uploadGroupPicture(c.id, photo) : url;
      await live.client.describe(c.id, {
        ...(reference !== before.picture && { picture: reference }),
        ...(text !== before.description && { description: text }),
      });
      close();
    } catch (e) {
      setError(explain(e as Failure));
      setBusy(false);
    }
  }

  return (
    <Dialog
      title={c.kind === "channel" ? t("Edit channel info") : c.backendOwned ? t("Edit picture and description") : t("Edit group info")}
      close={close}
      footer={
        <>
          <button className="button plain" type="button" onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button primary" form="describe" disabled={busy}>
            {t("Save")}
          </button>
        </>
      }
    >
      <form id="describe" className="field-stack" onSubmit={save}>
        <div className="profile-face">
          <Avatar {...live.face(c)} picture={picture} size="huge" />
          {!c.encrypted && (
            <PictureChoice
              removable={!!picture}
              change={(blob, preview) => {
                setPhoto(blob);
                setPicture(preview);
                setError("");
              }}
              fail={setError}
            />
          )}
        </div>
        <label className="field">
          <span>{t("Description")}</span>
          <textarea
            className="input"
            data-first
            rows={4}
            dir="auto"
            value={description}
            onChange={(e) => {
              setDescription(e.currentTarget.value);
              setError("");
            }}
          />
        </label>
        {c.encrypted && ( // it accepts no unencrypted upload
          <label className="field">
            <span>{t("Picture")}</span>
            <input
              className="input"
              type="text"
              inputMode="url"
              dir="ltr"
              autoComplete="off"
              spellCheck="false"
              placeholder="https://…"
              value={picture}
              onChange={(e) => {
                setPicture(e.currentTarget.value);
                setError("");
              }}
            />
            <small>
              {c.backendOwned
                ? t("An image URL. Anyone who views the chat loads the image from that site.")
                : t("An image URL. Anyone who views the group loads the image from that site.")}
            </small>
          </label>
        )}
        {c.encrypted && <p className="lead">{t("The picture and description are not end-to-end encrypted.")}</p>}
        <p className="error-text" role="alert">
          {error}
        </p>
      </form>
    </Dialog>
  );
}
