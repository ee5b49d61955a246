import type { Conversation } from "@parleychat/client";
import { formatList, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";

/** Returns the text that says who is typing in a conversation. */
export function typingText(c: Conversation, typing: readonly string[], live: Live): string {
  if (c.kind === "direct") return t("typing…");
  const names = typing.map((u) => live.name(u));
  if (names.length > 2) return t("{count} person is typing…|{count} people are typing…", { count: names.length });
  return t("{names} is typing…|{names} are typing…", { names: formatList(names), count: names.length });
}
