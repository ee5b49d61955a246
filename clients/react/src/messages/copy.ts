import type { Message } from "@parleychat/client";
import { exactTime, sentAt } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { summary } from "../text/summary.ts";
import { toast } from "../ui/Toasts.tsx";
import { attachedOf } from "../uploads/attached.ts";

/** Copies a message's text, or several messages with their times and authors. */
export function copyMessages(messages: readonly Message[], live: Live): void {
  const lines = messages.map((m) => {
    const text = m.text || attachedOf(m).caption || summary(m, live);
    return messages.length === 1 ? text : `[${exactTime(sentAt(m))}] ${live.person(m.from).name}: ${text}`;
  });
  copyText(lines.join("\n"));
}

/** Copies a text to the clipboard, and says whether that worked. */
export function copyText(text: string): void {
  const write = async () => navigator.clipboard.writeText(text); // there is no clipboard without HTTPS
  write().then(
    () => toast(t("Copied")),
    () => toast(t("Couldn’t copy to the clipboard.")),
  );
}
