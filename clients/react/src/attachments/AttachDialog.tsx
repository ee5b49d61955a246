import { useEffect, useLayoutEffect, useRef, useState, type SyntheticEvent } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { sizeOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { mentionsFor } from "../text/everyone.ts";
import { prepare, type Prepared } from "../uploads/prepare.ts";
import { explain, toast } from "../ui/Toasts.tsx";
import { inputKey } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";

export const filesMost = 10; // sent at once

interface Props {
  live: Live;
  conversation: Conversation;
  files: readonly File[];
  close: () => void;
  sent: () => void;
}

/** AttachDialog shows files before they are sent, and takes a caption for them. */
export function AttachDialog({ live, conversation: c, files, close, sent }: Props) {
  const thread = useThreadRoot(c.id);
  const [ready, setReady] = useState<readonly (Prepared & { url: string })[] | null>(null);
  const [caption, setCaption] = useState("");
  const [error, setError] = useState("");
  // The dialog is hidden while its files are being stored, and returns if that fails. Meanwhile the user can pick other files.
  const [storing, setStoring] = useState(false);
  const current = useRef<readonly File[] | null>(null);

  useLayoutEffect(() => {
    current.current = files;
    if (storing) setCaption("");
    setStoring(false);
    setReady(null);
    setError("");
    return () => { current.current = null; };
  }, [files]);

  useEffect(() => {
    let over = false;
    const urls: string[] = [];
    void Promise.all(files.slice(0, filesMost).map(prepare)).then((all) => {
      if (over) return;
      setReady(all.map((p) => {
        const url = p.about.kind === "image" ? URL.createObjectURL(p.blob) : "";
        if (url) urls.push(url);
        return { ...p, url };
      }));
    });
    return () => { over = true; urls.forEach((u) => URL.revokeObjectURL(u)); };
  }, [files]);

  function send(e: SyntheticEvent) {
    e.preventDefault();
    if (!ready || storing) return;
    const input = inputKey(c.id, thread);
    const answers = live.answers(input);
    const placement = live.placement(c.id, thread);
    const text = caption.trim();
    const mentions = mentionsFor(text, c, live);
    live.answer(input, undefined);
    const prepared = ready.map(({ blob, about }) => ({ blob, about }));
    setStoring(true);
    live.uploads.send(c.id, prepared, text, { ...mentions, ...placement }).then(
      () => {
        if (current.current === files) close();
      },
      (failure: Failure) => {
        if (current.current !== files) return toast(explain(failure));
        live.answer(input, answers);
        setError(explain(failure));
        setStoring(false);
      },
    );
    sent();
  }

  if (storing) return null;
  const count = ready?.length ?? files.length;
  return (
    <Dialog title={t("Send file|Send {count} files", { count })} close={close} footer={
      <>
        <button className="button plain" type="button" onClick={close}>{t("Cancel")}</button>
        <button className="button primary" form="attach" disabled={!ready}>{t("Send")}</button>
      </>
    }>
      <form id="attach" className="field-stack" onSubmit={send}>
        <ul className={`attach-list ${count === 1 ? "single" : ""}`}>
          {!ready && <li><span className="spinner" /></li>}
          {ready?.map((p, i) => (
            <li key={i}>
              {p.url ? <img src={p.url} alt={p.about.name} /> : <span className="file"><span className="file-icon"><Icon name="file" /></span><span className="file-text"><bdi className="one-line">{p.about.name}</bdi><small>{sizeOf(p.blob.size)}</small></span></span>}
            </li>
          ))}
        </ul>
        <input className="input" data-first placeholder={t("Caption")} aria-label={t("Caption")} dir="auto" autoComplete="off" maxLength={1000} value={caption} onChange={(e) => setCaption(e.currentTarget.value)} />
        {files.length > filesMost && <p className="lead">{t("Only the first {count} files will be sent.", { count: filesMost })}</p>}
        {error && <p className="error-text" role="alert">{error}</p>}
      </form>
    </Dialog>
  );
}
