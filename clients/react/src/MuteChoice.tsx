import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Dialog } from "./Dialog.tsx";
import { untilTime } from "./format.ts";
import { Icon } from "./Icon.tsx";
import { useLive } from "./live.ts";
import { mutedForEver, mutedNow, muteFor, muteTimes, type MuteTime } from "./mute.ts";
import { attempt } from "./Toasts.tsx";

/** MuteChoice mutes a conversation for a time, or ends that. */
export function MuteChoice({ conversation: c }: { conversation: Conversation }) {
  const live = useLive();
  const [asking, setAsking] = useState(false);
  const [time, setTime] = useState<MuteTime>("always");
  const until = mutedNow(c);
  return (
    <>
      <button className="option" role="switch" aria-checked={!!until} onClick={() => (until ? attempt(live.client.mute(c.id, null)) : setAsking(true))}>
        <Icon name={until ? "muted" : "bell"} />
        <span>Mute{until && !mutedForEver(until) && <small>until {untilTime(until.getTime())}</small>}</span>
        <span className="toggle" />
      </button>
      {asking && (
        <Dialog title="Mute" close={() => setAsking(false)} footer={
          <>
            <button className="button plain" onClick={() => setAsking(false)}>Cancel</button>
            <button className="button primary" data-first onClick={() => { setAsking(false); void attempt(live.client.mute(c.id, muteFor(time))); }}>Mute</button>
          </>
        }>
          <fieldset className="choices">
            <legend>Others won’t see that you muted this conversation.</legend>
            {(Object.keys(muteTimes) as MuteTime[]).map((t) => (
              <label key={t}><input type="radio" name="mute" checked={t === time} onChange={() => setTime(t)} />{muteTimes[t]}</label>
            ))}
          </fieldset>
        </Dialog>
      )}
    </>
  );
}
