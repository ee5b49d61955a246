import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { DurationDialog } from "../groups/DurationDialog.tsx";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import { serverNow } from "../base/server-time.ts";

/** NewcomersBar lets a room's staff stop a raid, and reminds them while newcomers cannot write. */
export function NewcomersBar({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive();
  const [asking, ask] = useState(false);
  const paused = !!c.controls?.joinedBefore;
  const pause = (seconds: number) => client.control(c.id, { joinedBefore: new Date(seconds && serverNow() - seconds * 1000) });
  return (
    <>
      <button className={paused ? "newcomers-bar paused" : "newcomers-bar"} aria-haspopup="dialog" onClick={() => ask(true)}>
        {paused ? t("Newcomers are paused") : t("Pause newcomers")}
      </button>
      {asking && (
        <DurationDialog
          title={t("Pause newcomers")}
          text={t("Newcomers cannot write until you turn this off. Include those who first joined within the last:")}
          choices={[60, 300, 900, 3_600, 86_400, ...(paused ? [0] : [])]}
          choose={(seconds) => void attempt(pause(seconds))}
          close={() => ask(false)}
        />
      )}
    </>
  );
}
