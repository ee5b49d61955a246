import { useEffect, useState } from "react";
import { t } from "../base/i18n.ts";
import { Icon } from "./Icon.tsx";
import { useLive } from "../state/live.ts";
import { offlineText, useDisconnected } from "./offline.ts";

/** Banner says above everything when there is no connection, and other news. */
export function Banner() {
  const live = useLive("connection", "news", "outbox");
  const { status, retryAt, error } = live.client.connection;
  const shown = useDisconnected(status);
  const seconds = useSeconds(status === "offline" ? retryAt : undefined);
  const offline = shown && offlineText(error?.code, !live.client.durable || live.uploads.inMemory);
  return (
    <div className="banners">
      <div role="status" aria-live="polite">
        {shown && (
          <div className="banner">
            {status === "connecting" && <span className="spinner" />}
            <span>
              {status === "connecting" ? t("Connecting…") : (error?.code === "token" && navigator.onLine && live.tokenFailureText) || offline}
              {status === "offline" && seconds > 0 && <span aria-hidden="true"> {t("Retrying in {seconds}s.", { seconds })}</span>}
            </span>
            {status === "offline" && <button className="button small" onClick={() => live.client.reconnect()}>{t("Retry now")}</button>}
          </div>
        )}
      </div>
      {live.news.map((n) => (
        <div className={`banner ${n.tone}`} role="alert" key={n.id}>
          <span>{n.text}</span>
          {n.action && <button className="button small" onClick={n.action.run}>{n.action.label}</button>}
          <button className="icon-button" aria-label={t("Dismiss")} onClick={() => live.putAway(n.id)}><Icon name="close" /></button>
        </div>
      ))}
    </div>
  );
}

/** useSeconds counts down to a time. */
function useSeconds(until: number | undefined): number {
  const [, tick] = useState(0);
  useEffect(() => {
    if (until === undefined) return;
    const timer = setInterval(() => tick((n) => n + 1), 500);
    return () => clearInterval(timer);
  }, [until]);
  return until === undefined ? 0 : Math.max(0, Math.ceil((until - Date.now()) / 1000));
}
