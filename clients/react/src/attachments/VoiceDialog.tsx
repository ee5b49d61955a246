import { useEffect, useRef, useState } from "react";
import type { ConversationId } from "@parleychat/client";
import { Confirm, Dialog } from "../ui/Dialog.tsx";
import { durationOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import type { Prepared } from "../uploads/prepare.ts";
import { record } from "./recorder.ts";
import { attempt } from "../ui/Toasts.tsx";
import { VoiceNote, Waveform } from "./VoiceNote.tsx";
import { inputKey } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";

const errors = (): Record<string, string> => ({
  NotAllowedError: t("Allow this page to use the microphone in your browser’s settings, then try again."),
  NotFoundError: t("No microphone was found."),
  NotReadableError: t("The microphone is in use by another app."),
  RangeError: t("The recording was too short."),
});

/** VoiceDialog records a voice message. The user can send it at once, or stop and listen first. */
export function VoiceDialog({ conversation: id, close, sent }: { conversation: ConversationId; close: () => void; sent: () => void }) {
  const live = useLive();
  const thread = useThreadRoot(id);
  const stop = useRef<AbortController | null>(null);
  const [progress, setProgress] = useState<{ seconds: number; levels: number[] } | null>(null);
  const [note, setNote] = useState<{ file: Prepared; url: string } | null>(null);
  const [error, setError] = useState("");
  const [asking, setAsking] = useState(false);
  const sendWhenStopped = useRef(false);

  async function send(file: Prepared) {
    if (!(await attempt(live.uploads.send(id, [file], "", live.placement(id, thread))))) return;
    live.answer(inputKey(id, thread), undefined);
    sent();
    close();
  }

  useEffect(() => {
    let closed = false;
    const stopping = (stop.current = new AbortController());
    record(stopping.signal, (seconds, levels) => setProgress({ seconds, levels })).then(
      (file) => {
        if (sendWhenStopped.current) void send(file);
        setNote({ file, url: URL.createObjectURL(file.blob) });
      },
      (e: Error) =>
        closed ||
        setError(errors()[e.name] ?? (isSecureContext ? t("This browser can’t record audio.") : t("Recording needs an HTTPS connection."))),
    );
    return () => {
      closed = true;
      stopping.abort();
    };
  }, []);
  useEffect(
    () => () => {
      if (note) URL.revokeObjectURL(note.url);
    },
    [note],
  );

  const recording = !!progress && !note && !error;
  const dismiss = () => {
    if (!recording && !note) return close();
    stop.current!.abort();
    setAsking(true);
  };
  // A browser lets a page cancel only one Esc in a row by the dialog's own event, so the key is handled here.
  useEffect(() => {
    const pressed = (e: KeyboardEvent) => {
      if (e.key !== "Escape") return;
      e.preventDefault();
      if (asking) setAsking(false);
      else dismiss();
    };
    addEventListener("keydown", pressed, true);
    return () => removeEventListener("keydown", pressed, true);
  });
  const submit = () => {
    if (sendWhenStopped.current && !note) return;
    sendWhenStopped.current = true;
    if (note) void send(note.file);
    else stop.current!.abort();
  };
  return (
    <Dialog
      title={t("Voice message")}
      close={dismiss}
      footer={
        <>
          <button className="button plain" onClick={close}>
            {t("Discard")}
          </button>
          {recording && (
            <button className="button plain" onClick={() => stop.current!.abort()}>
              {t("Stop")}
            </button>
          )}
          <button className="button primary" disabled={!progress || !!error} onClick={submit}>
            {t("Send")}
          </button>
        </>
      }
    >
      {note && <VoiceNote file={note.file.about} url={note.url} />}
      {recording && (
        <div className="voice recording">
          <Waveform levels={progress.levels} played={1} />
          <small role="timer">{durationOf(progress.seconds)}</small>
        </div>
      )}
      {!progress && !error && <p className="lead">{t("Waiting for the microphone…")}</p>}
      <p className="error-text" role="alert">
        {error}
      </p>
      {asking && (
        <Confirm
          title={t("Discard the recording?")}
          text={t("It has not been sent.")}
          action={t("Discard")}
          close={() => setAsking(false)}
          act={close}
        />
      )}
    </Dialog>
  );
}
