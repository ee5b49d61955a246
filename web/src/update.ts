import { t } from "@parleychat/react/src/base/i18n.ts";
import type { Live } from "@parleychat/react/src/state/live.ts";

/** The clients that reconnect after a restart spread their checks over this many milliseconds. */
const spread = 5_000;

/** Offers a reload when the server has another version of the page. An upgrade ends the connection, so it checks after each. */
export function offerReload(live: Live): void {
  const own = document.querySelector("script[src*='assets/index-']")?.getAttribute("src");
  let timer: ReturnType<typeof setTimeout> | undefined;
  async function check(): Promise<void> {
    const page = await (await fetch(location.pathname, { cache: "no-cache" })).text();
    // A proxy's error page names no script of the messenger.
    if (!own || !page.includes("assets/index-") || page.includes(own)) return;
    const action = { label: t("Reload"), run: () => location.reload() };
    live.tell({ id: "update", tone: "calm", text: t("A new version is available."), action });
  }
  function changed(): void {
    clearTimeout(timer);
    if (live.client.connection.status === "online") timer = setTimeout(() => void check().catch(() => undefined), Math.random() * spread);
  }
  live.client.on("connection", changed);
  changed();
}
