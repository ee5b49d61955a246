import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { spanText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";

const day = 86_400;
const choices = [0, day, 7 * day, 90 * day];

/** TimerChoice says after which time messages disappear, and changes it. */
export function TimerChoice({ conversation: c }: { conversation: Conversation }) {
  const live = useLive();
  const [asking, ask] = useState(false);
  const set = (seconds: number) => { ask(false); if (seconds !== c.timer) void attempt(live.client.setTimer(c.id, seconds)); };
  return (
    <>
      <button className="option" onClick={() => ask(true)}>
        <Icon name="timer" /><span>{t("Disappearing messages")}<small>{c.timer ? t("after {span}", { span: spanText(c.timer) }) : t("off")}</small></span>
      </button>
      {asking && (
        <Dialog title={t("Disappearing messages")} close={() => ask(false)}>
          <fieldset className="choices">
            <legend>{t("New messages will disappear for everyone after the selected time.")}</legend>
            {choices.map((s) => (
              <label key={s}><input type="radio" name="timer" checked={s === c.timer} data-first={s === c.timer || undefined} onClick={() => set(s)} />{s ? t("After {span}", { span: spanText(s) }) : t("Off")}</label>
            ))}
          </fieldset>
        </Dialog>
      )}
    </>
  );
}
