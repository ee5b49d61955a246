import { useId, type KeyboardEvent } from "react";
import type { Conversation } from "@parleychat/client";
import { composing } from "../base/device.ts";
import { t } from "../base/i18n.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { pollLimits, usePollForm } from "./use-poll-form.ts";

/** Enter goes to the next field and does not send, because a poll cannot be edited. */
function nextOnEnter(e: KeyboardEvent<HTMLElement>): void {
  const fields = [...e.currentTarget.querySelectorAll("input")];
  const at = fields.indexOf(e.target as HTMLInputElement);
  if (e.key === "Enter" && !composing(e) && at >= 0) fields[at + 1]?.focus();
}

export function NewPollDialog({ conversation, close, sent }: { conversation: Conversation; close: () => void; sent: () => void }) {
  const form = usePollForm(conversation, () => {
    close();
    sent();
  });
  const id = useId();
  const footer = (
    <>
      <p className="error-text footer-note" role="alert">
        {form.failure || null}
      </p>
      <button className="button plain" onClick={close}>
        {t("Cancel")}
      </button>
      <button className="button primary" disabled={!form.canSend} onClick={() => void form.send()}>
        {t("Send")}
      </button>
    </>
  );
  return (
    <Dialog title={t("Create a poll")} close={close} tall footer={footer}>
      <div className="field-stack" onKeyDown={nextOnEnter}>
        <label className="field">
          <span>{t("Question")}</span>
          <input
            className="input"
            data-first
            dir="auto"
            autoComplete="off"
            maxLength={pollLimits.question}
            value={form.question}
            onChange={(e) => form.setQuestion(e.currentTarget.value)}
          />
        </label>
        <div className="field" role="group" aria-labelledby={id}>
          <span id={id}>{t("Options")}</span>
          {form.options.map((option, index) => (
            <input
              key={index}
              className="input"
              dir="auto"
              autoComplete="off"
              aria-label={t("Option {number}", { number: index + 1 })}
              placeholder={t("Add an option")}
              maxLength={pollLimits.option}
              value={option}
              onChange={(e) => form.setOption(index, e.currentTarget.value)}
            />
          ))}
        </div>
      </div>
      <div className="poll-settings">
        {form.switches.map(({ label, on, toggle }) => (
          <button key={label} className="option" role="switch" aria-checked={on} onClick={toggle}>
            <span>{label}</span>
            <span className="toggle" />
          </button>
        ))}
        <label className="option">
          <span>{t("Duration")}</span>
          <select className="input" value={form.duration} onChange={(e) => form.setDuration(Number(e.currentTarget.value))}>
            {form.durations.map(({ seconds, label }) => (
              <option key={seconds} value={seconds}>
                {label}
              </option>
            ))}
          </select>
        </label>
      </div>
    </Dialog>
  );
}
