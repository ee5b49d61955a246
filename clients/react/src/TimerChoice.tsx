import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Dialog } from "./Dialog.tsx";
import { spanText } from "./format.ts";
import { Icon } from "./Icon.tsx";
import { useLive } from "./live.ts";
import { attempt } from "./Toasts.tsx";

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
        <Icon name="timer" /><span>Disappearing messages<small>{c.timer ? `after ${spanText(c.timer)}` : "off"}</small></span>
      </button>
      {asking && (
        <Dialog title="Disappearing messages" close={() => ask(false)}>
          <fieldset className="choices">
            <legend>New messages will disappear for everyone after the selected time.</legend>
            {choices.map((s) => (
              <label key={s}><input type="radio" name="timer" checked={s === c.timer} data-first={s === c.timer || undefined} onClick={() => set(s)} />{s ? `After ${spanText(s)}` : "Off"}</label>
            ))}
          </fieldset>
        </Dialog>
      )}
    </>
  );
}
