import { useEffect, useId, useRef, useState } from "react";
import type { Conversation } from "@parleychat/client";
import { dayOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { explain } from "../ui/Toasts.tsx";
import { firstSince, type DateResult } from "./find-message.ts";
import { serverNow } from "../base/server-time.ts";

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
  const [sought, setSought] = useState<{ find: () => Promise<DateResult> }>();
  const seek = (time: number) => setSought({ find: () => firstSince((query) => client.history(c.id, query), c.last, time) });
  const [stopped, setStopped] = useState<DateResult>();
  const [error, setError] = useState("");
  const finish = (seq: number | undefined) => {
    close();
    show(seq);
  };
  useEffect(() => {
    if (!sought) return;
    let current = true;
    setError("");
    setStopped(undefined);
    sought.find().then(
      (result) => {
        if (!current) return;
        if (!result.more) return finish(result.seq);
        setStopped(result);
        setSought(undefined);
      },
      (e) => current && setError(explain(e)),
    );
    return () => {
      current = false;
    };
  }, [sought]);
  const footer = (
    <>
      <button className="button plain" onClick={() => (stopped?.seq ? finish(stopped.seq) : seek(-Infinity))}>
        {stopped?.seq ? t("Show closest match") : t("First message")}
      </button>
      <button className="button primary" form={form}>
        {sought && !error && <span className="spinner" />}
        {stopped ? t("Continue") : t("Jump")}
      </button>
    </>
  );
  return (
    <Dialog title={t("Jump to date")} close={close} footer={footer}>
      <form
        id={form}
        onInput={() => setStopped(undefined)}
        onSubmit={(e) => {
          e.preventDefault();
          if (stopped?.more) setSought({ find: stopped.more });
          else seek(new Date(`${input.current!.value}T00:00`).getTime()); // local midnight
        }}
      >
        <label className="field">
          <span>{t("Date")}</span>
          <input
            ref={input}
            className="input"
            type="date"
            required
            data-first
            defaultValue={inputValue(at)}
            max={inputValue(serverNow())}
          />
        </label>
      </form>
      {(error || stopped) && (
        <p className="lead" role="alert">
          {error || t("The date wasn’t found yet. There are more messages to search.")}
        </p>
      )}
    </Dialog>
  );
}
