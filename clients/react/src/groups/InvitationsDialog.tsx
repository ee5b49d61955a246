import { useCallback, useEffect, useState, type SyntheticEvent } from "react";
import type { Conversation, Failure, Invitation } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { untilTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { linkOf } from "./invitation.ts";
import { attempt, explain, toast } from "../ui/Toasts.tsx";
import { serverNow } from "../base/server-time.ts";

const day = 24 * 3_600_000;
const times = () => ({ day: t("In 1 day"), week: t("In 1 week"), ever: t("Never") });
const lasts = { day, week: 7 * day, ever: 0 };

/** InvitationsDialog makes links by which people come, and takes them back. */
export function InvitationsDialog({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const live = useLive();
  const [all, setAll] = useState<readonly Invitation[] | null>(null);
  const [time, setTime] = useState<keyof typeof lasts>("week");
  const [once, setOnce] = useState(false);
  const [error, setError] = useState("");
  const read = useCallback(() => live.client.invitations(c.id).then(setAll, (e: Failure) => setError(explain(e))), [live, c.id]);
  useEffect(() => {
    void read();
  }, [read]);

  async function make(e: SyntheticEvent) {
    e.preventDefault();
    const limits = { ...(lasts[time] && { expires: new Date(serverNow() + lasts[time]) }), ...(once && { uses: 1 }) };
    if (await attempt(live.client.invite(c.id, limits).then((i) => copy(i.code)))) void read();
  }

  return (
    <Dialog title={t("Invite via link")} close={close} flush>
      <form className="invite-form" onSubmit={make}>
        <label className="field">
          <span>{t("Link expires")}</span>
          <select className="input" data-first value={time} onChange={(e) => setTime(e.currentTarget.value as keyof typeof lasts)}>
            {Object.entries(times()).map(([value, title]) => (
              <option key={value} value={value}>
                {title}
              </option>
            ))}
          </select>
        </label>
        <div className="choices">
          <label>
            <input type="checkbox" checked={once} onChange={() => setOnce(!once)} />
            {t("Limit to one use")}
          </label>
        </div>
        <button className="button primary">{t("Create invite link")}</button>
        <p className="error-text" role="alert">
          {error}
        </p>
      </form>
      {!all && !error && (
        <div className="padded">
          <span className="spinner" />
        </div>
      )}
      <ul>
        {all?.map((i) => (
          <li className="person" key={i.code}>
            <span className="text">
              <span className="one-line" dir="ltr">
                {linkOf(i.code).replace(/^https?:\/\//, "")}
              </span>
              <small>{limitsOf(i)}</small>
            </span>
            <button className="icon-button" aria-label={t("Copy link")} onClick={() => void copy(i.code)}>
              <Icon name="copy" />
            </button>
            <button
              className="icon-button"
              aria-label={t("Revoke link")}
              onClick={() => attempt(live.client.takeBackInvitation(i.code)).then(read)}
            >
              <Icon name="trash" />
            </button>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

async function copy(code: string): Promise<void> {
  await navigator.clipboard.writeText(linkOf(code)).then(
    () => toast(t("Link copied")),
    () => toast(t("Couldn’t copy to the clipboard.")),
  );
}

function limitsOf(i: Invitation): string {
  const until = i.expires ? t("Expires {time}", { time: untilTime(i.expires.getTime()) }) : t("Never expires");
  return i.left ? `${until} · ${t("{count} use left|{count} uses left", { count: i.left })}` : until;
}
