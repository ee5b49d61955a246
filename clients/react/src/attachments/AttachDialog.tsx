import { useEffect, useLayoutEffect, useRef, useState, type SyntheticEvent } from "react";
import type { Conversation, Failure } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { composing, touch } from "../base/device.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { mentionable } from "../people/people.ts";
import { inputDirection } from "../text/direction.ts";
import { mentionsFor } from "../text/everyone.ts";
import { positionWarning } from "../uploads/position.ts";
import { ChosenFile } from "./ChosenFile.tsx";
import { usePrepared } from "./use-prepared.ts";
import { explain, toast } from "../ui/Toasts.tsx";
import { inputKey } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { lengthError } from "../base/length-limit.ts";

export const filesMost = 10; // sent at once
const captionMax = 4000; // the SDK's limit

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
  const input = inputKey(c.id, thread);
  const [chosen, setChosen] = useState(files);
  const [original, setOriginal] = useState<boolean>(); // undefined until the user has chosen
  const prepared = usePrepared(chosen.slice(0, filesMost), !!original);
  const ready = prepared.every((p) => !!p) ? prepared : null;
  const typed = useRef(""); // the input's text, which the caption started as
  const field = useRef<HTMLTextAreaElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const [caption, setCaption] = useState("");
  const [error, setError] = useState("");
  // The dialog is hidden while its files are being stored, and returns if that fails. Meanwhile the user can pick other files.
  const [storing, setStoring] = useState(false);
  const current = useRef<readonly File[] | null>(null);

  useLayoutEffect(() => {
    current.current = files;
    if (storing || chosen === files) {
      typed.current = live.begun(input).length <= captionMax ? live.begun(input) : "";
      setCaption(typed.current);
      setChosen(files);
    } else add(files); // they were dropped on the open dialog
    setStoring(false);
    setError("");
    return () => {
      current.current = null;
    };
  }, [files]);

  // A reload loses the files. Their caption returns to the input.
  useEffect(() => {
    const keep = () => {
      const rest = live.begun(input) === typed.current ? "" : live.begun(input);
      if (storing || !caption) return;
      live.begin(input, [rest, caption].filter(Boolean).join("\n"));
      if (!rest) typed.current = caption; // the browser can bring the page back, with this dialog open
    };
    addEventListener("pagehide", keep);
    return () => removeEventListener("pagehide", keep);
  }, [caption, storing]);

  const add = (more: Iterable<File> | null) => setChosen([...chosen, ...(more ?? [])]);
  function remove(index: number) {
    if (chosen.length === 1) return close();
    setChosen(chosen.filter((_, i) => i !== index));
    if (!touch()) field.current!.focus();
  }

  function send(e: SyntheticEvent) {
    e.preventDefault();
    if (!ready || storing) return;
    const tooLong = lengthError(c, caption);
    if (tooLong) return setError(tooLong);
    const answers = live.answers(input);
    const placement = live.placement(c.id, thread);
    const text = caption.trim();
    const mentions = mentionsFor(text, c, live);
    live.answer(input, undefined);
    const taken = typed.current;
    if (taken) live.begin(input, "");
    live.client.typing(c.id, false);
    setStoring(true);
    live.uploads.send(c.id, ready, text, { ...mentions, ...placement }).then(
      () => {
        if (current.current === files) close();
      },
      (failure: Failure) => {
        if (taken) live.begin(input, [taken, live.begun(input)].filter(Boolean).join("\n"));
        if (current.current !== files) return toast(explain(failure));
        live.answer(input, answers);
        setError(explain(failure));
        setStoring(false);
      },
    );
    sent();
  }

  if (storing) return null;
  const count = prepared.length;
  const revealing = prepared.flatMap((p) => (p?.revealing ? [p.about.name] : []));
  return (
    <Dialog
      title={t("Send file|Send {count} files", { count })}
      close={close}
      footer={
        <>
          <button className="button plain" type="button" onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button primary" form="attach" disabled={!ready}>
            {revealing.length > 0 ? t("Send anyway") : t("Send")}
          </button>
        </>
      }
    >
      <form
        id="attach"
        className="field-stack"
        onSubmit={send}
        onPaste={(e) => {
          if (e.clipboardData && !e.clipboardData.types.includes("text/plain")) add(e.clipboardData.files);
        }}
      >
        <ul className={`attach-list ${count === 1 ? "single" : ""}`}>
          {prepared.map((p, i) => (
            <ChosenFile key={i} name={chosen[i]!.name} prepared={p} remove={() => remove(i)} />
          ))}
        </ul>
        <div className="attach-options">
          <button type="button" className="button plain small" disabled={count === filesMost} onClick={() => picker.current!.click()}>
            <Icon name="plus" />
            {t("Add files")}
          </button>
          <input
            ref={picker}
            type="file"
            multiple
            hidden
            onChange={(e) => {
              add(e.currentTarget.files);
              e.currentTarget.value = "";
            }}
          />
          {(original !== undefined || prepared.some((p) => p?.reduced)) && (
            <label>
              <input type="checkbox" checked={!!original} onChange={(e) => setOriginal(e.currentTarget.checked)} />
              {t("Original quality")}
            </label>
          )}
        </div>
        {prepared.includes(undefined) && (
          <p className="lead" role="status">
            {t("Preparing…")}
          </p>
        )}
        {revealing.map((name, i) => (
          <p key={i} className="error-text" role="alert">
            {positionWarning(name)}
          </p>
        ))}
        <textarea
          ref={field}
          className="input attach-caption"
          data-first
          rows={1}
          placeholder={t("Caption")}
          aria-label={t("Caption")}
          dir={inputDirection(caption, () => mentionable(c, c.members, live))}
          maxLength={captionMax}
          value={caption}
          onChange={(e) => setCaption(e.currentTarget.value)}
          onKeyDown={(e) => {
            if (e.key === "Enter" && !e.shiftKey && !composing(e) && !touch()) send(e);
          }}
        />
        {chosen.length > filesMost && <p className="lead">{t("Only the first {count} files will be sent.", { count: filesMost })}</p>}
        {error && (
          <p className="error-text" role="alert">
            {error}
          </p>
        )}
      </form>
    </Dialog>
  );
}
