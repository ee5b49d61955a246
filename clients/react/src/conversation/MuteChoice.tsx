import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { untilTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { mutedForEver, mutedNow, muteFor, muteTimes, type MuteTime } from "../base/mute.ts";
import { attempt } from "../ui/Toasts.tsx";

/** MuteChoice mutes a conversation for a time, or ends that. */
export function MuteChoice({ conversation: c }: { conversation: Conversation }) {
  const live = useLive();
  const [asking, setAsking] = useState(false);
  const [time, setTime] = useState<MuteTime>("always");
  const until = mutedNow(c);
  return (
    <>
      <button
        className="option"
        role="switch"
        aria-checked={!!until}
        onClick={() => (until ? attempt(live.client.mute(c.id, null)) : setAsking(true))}
      >
        <Icon name={until ? "muted" : "bell"} />
        <span>
          {t("Mute")}
          {until && !mutedForEver(until) && <small>{t("until {time}", { time: untilTime(until.getTime()) })}</small>}
        </span>
        <span className="toggle" />
      </button>
      {asking && (
        <Dialog
          title={t("Mute")}
          close={() => setAsking(false)}
          footer={
            <>
              <button className="button plain" onClick={() => setAsking(false)}>
                {t("Cancel")}
              </button>
              <button
                className="button primary"
                data-first
                onClick={() => {
                  setAsking(false);
                  void attempt(live.client.mute(c.id, muteFor(time)));
                }}
              >
                {t("Mute")}
              </button>
            </>
          }
        >
          <fieldset className="choices">
            <legend>{t("Others won’t see that you muted this conversation.")}</legend>
            {Object.entries(muteTimes()).map(([choice, title]) => (
              <label key={choice}>
                <input type="radio" name="mute" checked={choice === time} onChange={() => setTime(choice as MuteTime)} />
                {title}
              </label>
            ))}
          </fieldset>
        </Dialog>
      )}
    </>
  );
}
