import { useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";
import type { ConversationId } from "@parleychat/client";
import { Confirm } from "../ui/Dialog.tsx";
import { durationOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import type { Prepared } from "../uploads/prepare.ts";
import { record } from "./recorder.ts";
import { attempt } from "../ui/Toasts.tsx";
import { pauseAudio, VoiceNote, Waveform } from "./VoiceNote.tsx";
import { inputKey } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { recordingsOf } from "../state/recordings.ts";
import { Icon } from "../ui/Icon.tsx";

const errors = (): Record<string, string> => ({
  NotAllowedError: t("Allow this page to use the microphone in your browser’s settings, then try again."),
  NotFoundError: t("No microphone was found."),
  NotReadableError: t("The microphone is in use by another app."),
  RangeError: t("The recording was too short."),
});

/** How many unsent recordings stay in memory. */
const keptMax = 20;

interface Props {
  conversation: ConversationId;
  close: () => void;
  sent: () => void;
  children: ReactNode;
}

/**
 * VoiceRecorder takes the input's place and records a voice message. The user can send it at once, or stop and listen first.
 * If they leave the conversation, it stops, and the recording is there when they return.
 */
export function VoiceRecorder({ conversation: id, close, sent, children }: Props) {
  const live = useLive();
  const thread = useThreadRoot(id);
  const input = inputKey(id, thread);
  const kept = recordingsOf(live);
  const take = useRef<{ stop: AbortController; result: Promise<Prepared> } | null>(null);
  const sendButton = useRef<HTMLButtonElement>(null);
  const [progress, setProgress] = useState<{ seconds: number; levels: number[] } | null>(null);
  const [note, setNote] = useState<{ file: Prepared; url: string } | null>(null);
  const [error, setError] = useState("");
  const [asking, setAsking] = useState(false);
  const usable = !!(progress ?? note) && !error;

  useLayoutEffect(() => {
    pauseAudio();
    let closed = false;
    let url = "";
    const stop = new AbortController();
    const result: Promise<Prepared> =
      kept.get(input) ??
      record(stop.signal, (seconds, levels) => {
        if (stop.signal.aborted) return;
        if (kept.set(input, result).size > keptMax) kept.delete([...kept.keys()][0]!);
        setProgress({ seconds, levels });
      });
    take.current = { stop, result };
    result.then(
      (file) => {
        if (closed) return;
        url = URL.createObjectURL(file.blob);
        setNote({ file, url });
      },
      (e: Error) => {
        if (kept.get(input) === result) kept.delete(input);
        if (closed) return;
        setError(errors()[e.name] ?? (isSecureContext ? t("This browser can’t record audio.") : t("Recording needs an HTTPS connection.")));
      },
    );
    if (!kept.has(input)) sendButton.current!.focus();
    return () => {
      closed = true;
      stop.abort();
      URL.revokeObjectURL(url);
    };
  }, []);

  function stop() {
    take.current!.stop.abort();
    sendButton.current!.focus();
  }

  function discard() {
    stop();
    kept.delete(input);
    close();
  }

  async function send() {
    if (!kept.delete(input)) return; // nothing is recorded yet, or it is being sent
    stop();
    const { result } = take.current!;
    const file = await result.catch(() => undefined);
    if (!file) return;
    if (!(await attempt(live.uploads.send(id, [file], "", live.placement(id, thread))))) return void kept.set(input, result);
    live.answer(input, undefined);
    sent();
    close();
  }

  // A browser lets a page cancel only one Esc in a row by a dialog's own event, so the question's key is handled here too.
  function keys(e: KeyboardEvent) {
    if (e.key !== "Escape") return;
    e.preventDefault();
    e.stopPropagation();
    if (!usable) return discard();
    stop();
    setAsking(!asking);
  }

  return (
    <div className="composer recorder" role="group" aria-label={t("Voice message")} onKeyDown={keys}>
      <button className="icon-button" aria-label={t("Discard")} onClick={discard}>
        <Icon name="trash" />
      </button>
      {note && <VoiceNote file={note.file.about} url={note.url} />}
      {progress && !note && !error && (
        <>
          <div className="voice recording">
            <small role="timer">{durationOf(progress.seconds)}</small>
            <Waveform levels={progress.levels} played={1} />
          </div>
          <button className="icon-button stop" aria-label={t("Stop")} onClick={stop} />
        </>
      )}
      {!usable && (
        <p className={error && "error-text"} role="alert">
          {error || t("Waiting for the microphone…")}
        </p>
      )}
      <button ref={sendButton} className="send" aria-label={t("Send")} aria-disabled={!usable} onClick={send}>
        <Icon name="send" />
      </button>
      {children}
      {asking && (
        <Confirm
          title={t("Discard the recording?")}
          text={t("It has not been sent.")}
          action={t("Discard")}
          close={() => setAsking(false)}
          act={discard}
        />
      )}
    </div>
  );
}
