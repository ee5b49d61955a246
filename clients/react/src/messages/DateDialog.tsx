import { useEffect, useId, useRef, useState } from "react";
import type { Conversation } from "@parleychat/client";
import { dayOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { explain } from "../ui/Toasts.tsx";
import { firstSince } from "./find-message.ts";

interface Props {
  conversation: Conversation;
  /** A time of the day that is chosen at first. */
  at: number;
  /** Gets undefined if nothing was sent on that day or later. */
  show: (seq: number | undefined) => void;
  close: () => void;
}

const inputValue = (ms: number) => new Date(dayOf(ms) * 86_400_000).toISOString().slice(0, 10);

/** DateDialog goes to the first message of a day, or of the next day that has any. */
export function DateDialog({ conversation: c, at, show, close }: Props) {
  const { client } = useLive();
  const form = useId();
  const input = useRef<HTMLInputElement>(null);
  const [sought, seek] = useState<{ time: number }>();
  const [error, setError] = useState("");
  useEffect(() => {
    if (!sought) return;
    let current = true;
    setError("");
    firstSince((query) => client.history(c.id, query), c.last, sought.time).then(
      (seq) => {
        if (!current) return;
        close();
        show(seq);
      },
      (e) => current && setError(explain(e)),
    );
    return () => {
      current = false;
    };
  }, [sought]);
  const footer = (
    <>
      <button className="button plain" onClick={() => seek({ time: -Infinity })}>
        {t("First message")}
      </button>
      <button className="button primary" form={form}>
        {sought && !error && <span className="spinner" />}
        {t("Jump")}
      </button>
    </>
  );
  return (
    <Dialog title={t("Jump to date")} close={close} footer={footer}>
      <form
        id={form}
        onSubmit={(e) => {
          e.preventDefault();
          seek({ time: new Date(`${input.current!.value}T00:00`).getTime() }); // local midnight
        }}
      >
        <label className="field">
          <span>{t("Date")}</span>
          <input ref={input} className="input" type="date" required data-first defaultValue={inputValue(at)} max={inputValue(Date.now())} />
        </label>
      </form>
      {error && (
        <p className="lead" role="alert">
          {error}
        </p>
      )}
    </Dialog>
  );
}
