import { useState } from "react";
import type { ConversationId, UserId } from "@parleychat/client";
import { intervalText } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { attempt, toast } from "../ui/Toasts.tsx";
import { serverNow } from "../base/server-time.ts";

/** In seconds. 0 has no end. */
const durations = [600, 3_600, 86_400, 604_800, 0];

interface Props {
  conversation: ConversationId;
  user: UserId;
  name: string;
  close: () => void;
}

/** BanDialog bans a user and deletes their recent messages in one request, or lifts their ban. */
export function BanDialog({ conversation, user, name, close }: Props) {
  const { client, lastOnline } = useLive("connection");
  const mayDelete = !lastOnline?.cannotDelete;
  const [seconds, setSeconds] = useState(86_400);
  const [deleteMessages, setDeleteMessages] = useState(true);
  const run = (work: Promise<void>, done: string) => {
    close();
    void attempt(work.then(() => toast(done)));
  };
  const ban = () => {
    const end = seconds > 0 ? { until: new Date(serverNow() + seconds * 1000) } : {};
    run(client.ban(conversation, user, { ...end, deleteMessages: mayDelete && deleteMessages }), t("{name} was banned", { name }));
  };
  const lift = () => run(client.unban(conversation, user), t("{name} can join again", { name }));
  return (
    <Dialog
      title={t("Ban {name}?", { name })}
      close={close}
      footer={
        <>
          <button className="button plain" data-first onClick={close}>
            {t("Cancel")}
          </button>
          <button className="button danger" onClick={ban}>
            {t("Ban")}
          </button>
        </>
      }
    >
      <label className="field">
        <span>{t("Keep them out")}</span>
        <select className="input" value={seconds} onChange={(e) => setSeconds(Number(e.currentTarget.value))}>
          {durations.map((value) => (
            <option key={value} value={value}>
              {value ? intervalText(value) : t("Until the ban is lifted")}
            </option>
          ))}
        </select>
      </label>
      {mayDelete && (
        <div className="choices">
          <label>
            <input type="checkbox" checked={deleteMessages} onChange={() => setDeleteMessages(!deleteMessages)} />
            {t("Delete their messages of the last 24 hours")}
          </label>
        </div>
      )}
      {/* The protocol does not tell a client who is banned. */}
      <details className="lift-ban">
        <summary>{t("Already banned?")}</summary>
        <button className="button plain" onClick={lift}>
          {t("Lift ban")}
        </button>
      </details>
    </Dialog>
  );
}
