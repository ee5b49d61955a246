import { useEffect, useState, type SyntheticEvent } from "react";
import type { Audience, Failure, Profile } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { charactersOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { PictureChoice } from "./PictureChoice.tsx";
import { explain } from "../ui/Toasts.tsx";

const nameMax = 100; // characters
const audiences = (): Record<Audience, string> => ({
  shared: t("People I share a conversation with"),
  everybody: t("Everyone"),
  nobody: t("Nobody"),
});

/** ProfileDialog is what the user shows of himself. */
export function ProfileDialog({ close }: { close: () => void }) {
  const live = useLive();
  const me = live.client.user;
  const cannotSetName = live.lastOnline?.cannotSetName;
  const [own, setOwn] = useState<Profile | null>(null);
  const [photo, setPhoto] = useState<Blob | null>(null); // uploaded on save; own.picture is its preview
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);

  useEffect(() => {
    live.client.profiles([me]).then(
      ([p]) => setOwn(p ?? { user: me, name: "", picture: "", lastSeenTo: "shared" }),
      (e: Failure) => setError(explain(e)),
    );
  }, [live]);

  async function save(e: SyntheticEvent) {
    e.preventDefault();
    if (!own || busy) return;
    const name = own.name.trim();
    if (charactersOf(name) > nameMax) return setError(t("The name is too long."));
    setBusy(true);
    try {
      const picture = photo ? await live.client.uploadPicture(photo) : own.picture;
      await live.client.setProfile({
        ...(!cannotSetName && { name }),
        picture,
        ...(own.lastSeenTo ? { lastSeenTo: own.lastSeenTo } : {}),
        hideReads: !!own.hideReads,
      });
      close();
    } catch (e) {
      setError(explain(e as Failure));
      setBusy(false);
    }
  }

  const change = (c: Partial<Profile>) => {
    setOwn((now) => ({ ...now!, ...c }));
    setError("");
  };

  return (
    <Dialog
      title={t("Your profile")}
      close={close}
      footer={
        <>
          <button className="button plain" type="button" onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button primary" form="own-profile" disabled={!own || busy}>
            {t("Save")}
          </button>
        </>
      }
    >
      <form id="own-profile" className="field-stack" onSubmit={save}>
        <div className="profile-face">
          <Avatar id={me} name={own?.name || me} picture={own?.picture} size="huge" />
          <p>{me}</p>
          <PictureChoice
            disabled={!own}
            removable={!!own?.picture}
            change={(blob, picture) => {
              setPhoto(blob);
              change({ picture });
            }}
            fail={setError}
          />
        </div>
        <label className="field">
          <span>{t("Name")}</span>
          <input
            className="input"
            data-first
            disabled={!own}
            readOnly={cannotSetName}
            autoComplete="name"
            dir="auto"
            placeholder={me}
            value={own?.name ?? ""}
            onChange={(e) => change({ name: e.currentTarget.value })}
          />
        </label>
        {cannotSetName && <p className="lead">{t("Your name is set by the app that you signed in with.")}</p>}
        <fieldset className="choices" disabled={!own}>
          <legend>{t("Who can see my last seen and online status")}</legend>
          {(Object.keys(audiences()) as Audience[]).map((a) => (
            <label key={a}>
              <input
                type="radio"
                name="audience"
                checked={(own?.lastSeenTo ?? "shared") === a}
                onChange={() => change({ lastSeenTo: a })}
              />
              {audiences()[a]}
            </label>
          ))}
        </fieldset>
        <fieldset className="choices" disabled={!own}>
          <legend>{t("Read receipts")}</legend>
          <label>
            <input type="checkbox" checked={!own?.hideReads} onChange={() => change({ hideReads: !own!.hideReads })} />
            {t("Send and see read receipts in direct chats")}
          </label>
        </fieldset>
        <p className="error-text" role="alert">
          {error}
        </p>
      </form>
    </Dialog>
  );
}
