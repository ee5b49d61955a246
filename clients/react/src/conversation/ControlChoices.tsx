import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { intervalText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import { DurationDialog } from "../groups/DurationDialog.tsx";
import { useLive } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";
import { attempt } from "../ui/Toasts.tsx";

/** ControlChoices lets an admin set slow mode and freeze the conversation. */
export function ControlChoices({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive();
  const [asking, ask] = useState(false);
  const { frozen = false, slowMode = 0 } = c.controls ?? {};
  return (
    <>
      {may.setSlowMode(c) && (
        <button className="option" onClick={() => ask(true)}>
          <Icon name="pause" />
          <span>
            {t("Slow mode")}
            <small>{slowMode ? intervalText(slowMode) : t("off")}</small>
          </span>
        </button>
      )}
      {may.freeze(c) && (
        <button className="option" role="switch" aria-checked={frozen} onClick={() => attempt(client.control(c.id, { frozen: !frozen }))}>
          <Icon name="block" />
          <span>
            {t("Freeze")}
            <small>{t("Make it read-only for everyone")}</small>
          </span>
          <span className="toggle" />
        </button>
      )}
      {asking && (
        <DurationDialog
          title={t("Slow mode")}
          text={t("Members wait this long between two messages. Admins don’t.")}
          choices={[0, ...(c.kind === "channel" ? [3] : []), 10, 30, 60, 300, 900, 3_600]}
          choose={(seconds) => void attempt(client.control(c.id, { slowMode: seconds }))}
          close={() => ask(false)}
        />
      )}
    </>
  );
}
