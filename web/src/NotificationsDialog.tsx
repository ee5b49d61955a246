import { useEffect } from "preact/hooks";
import { platform } from "@parleychat/react/src/base/device.ts";
import { Dialog } from "@parleychat/react/src/ui/Dialog.tsx";
import { t } from "@parleychat/react/src/base/i18n.ts";
import { useLive } from "./live.ts";
import { askForNotifications, notificationsOn, permission, previewsOn, setPreviews, setTone, toneOn } from "./notifications.ts";
import type { PushStatus } from "./subscription.ts";

const statuses = (): Record<PushStatus, string> => ({
  off: t("Turn on notifications to hear about new messages when you aren’t looking at Parley."),
  pending: t("Setting up notifications for when Parley is closed…"),
  active: t("You will be notified even when Parley is closed."),
  "no-browser-support": t("You will be notified only while Parley is open. This browser can’t receive push notifications."),
  "no-server-support": t("You will be notified only while Parley is open. This server doesn’t send push notifications."),
  failed: t("You will be notified only while Parley is open. Push notifications couldn’t be set up."),
});

/** Why notifications cannot be turned on, if so. */
function obstacle(): string | undefined {
  if (permission() === "denied")
    return t("Notifications are blocked. Allow them for this site in your browser’s settings, then turn them on here.");
  if (permission() !== "unsupported") return undefined;
  if (!isSecureContext) return t("Notifications need a secure (HTTPS) connection.");
  if (platform() === "iPhone" || platform() === "iPad")
    return t("To get notifications, add Parley to your Home Screen from the Share menu and open it from there.");
  return t("This browser doesn’t support notifications.");
}

/** NotificationsDialog has this browser's notification settings. Each change applies at once. */
export function NotificationsDialog({ close }: { close: () => void }) {
  const live = useLive("subscription");
  const { subscription } = live;
  const [on, previews, blocked] = [notificationsOn(), previewsOn(), obstacle()];
  const update = () => void subscription.update();

  useEffect(() => {
    // the user may come back from the browser's settings
    const redraw = () => live.changed("subscription");
    addEventListener("focus", redraw);
    return () => removeEventListener("focus", redraw);
  }, [live]);

  return (
    <Dialog title={t("Notifications")} close={close} flush>
      <button
        class="option"
        data-first
        role="switch"
        aria-checked={on}
        disabled={!!blocked}
        onClick={() => askForNotifications(!on).then(update)}
      >
        <span>
          {t("Show notifications")}
          <small>{t("For new messages, on this device.")}</small>
        </span>
        <span class="toggle" />
      </button>
      <button
        class="option"
        role="switch"
        aria-checked={on && previews}
        disabled={!on}
        onClick={() => {
          setPreviews(!previews);
          update();
        }}
      >
        <span>
          {t("Show message previews")}
          <small>{t("When off, notifications don’t include the text.")}</small>
        </span>
        <span class="toggle" />
      </button>
      <button
        class="option"
        role="switch"
        aria-checked={toneOn()}
        onClick={() => {
          setTone(!toneOn());
          live.changed("subscription");
        }}
      >
        <span>
          {t("Play a tone")}
          <small>{t("When a message arrives while this page is open.")}</small>
        </span>
        <span class="toggle" />
      </button>
      <p class="lead padded" role="status">
        {blocked ?? statuses()[on ? subscription.status : "off"]}
      </p>
      {on && subscription.status === "failed" && (
        <div class="padded">
          <button class="button primary small" onClick={update}>
            {t("Try again")}
          </button>
        </div>
      )}
    </Dialog>
  );
}
