// An outbox in memory is lost with the page. The tab keeps its texts, and returns them to their inputs after a reload.
import type { ConversationId, Draft } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { tabKept } from "../base/kept.ts";
import { inputKey } from "../base/thread.ts";
import type { Live } from "./live.ts";

type Needs = Pick<Live, "begin" | "begun" | "client" | "tell">;
type Unsent = [draft: string, input: string, text: string];

const suffix = "/unsent";

/**
 * Restores the texts that the last page has lost, and records this page's until the returned function is called. `surviving` are the
 * drafts that the client had at its start, from the database or another tab.
 */
export function keepUnsentTexts(live: Needs, prefix: string, surviving: readonly Draft[]): () => void {
  for (const key of tabKept.keys()) {
    // The prefix also matches a user whose name continues this one's.
    if (!key.startsWith(prefix) || key.slice(prefix.length + 32) !== suffix) continue;
    const texts = JSON.parse(tabKept.get(key)!) as Unsent[];
    for (const [draft, input, text] of texts.reverse()) if (!surviving.some((d) => d.id === draft)) restore(live, input, text);
    tabKept.remove(key);
  }
  for (const { id } of live.client.conversations()) record(live, prefix, id);
  return live.client.on("draft", ({ id }) => record(live, prefix, id));
}

/** The server may have the text although no receipt came, so the user is warned, and nothing is sent automatically. */
function restore(live: Needs, input: string, lost: string): void {
  live.begin(input, [lost, live.begun(input)].filter(Boolean).join("\n"));
  const text = t("A message may not have been sent. Its text is back in the input. Check the chat before you send it again.");
  live.tell({ id: "unsent", tone: "danger", text });
}

/** Records the texts and captions of a conversation's unsent messages, if the outbox is in memory. */
function record({ client }: Needs, prefix: string, id: ConversationId): void {
  const texts = (client.durable ? [] : client.drafts(id)).flatMap((d): Unsent[] => {
    const text = d.text ?? d.caption;
    return text && d.status !== "sent" && (!d.card || d.link) ? [[d.id, inputKey(id, d.thread), text]] : [];
  });
  if (texts.length > 0) tabKept.set(prefix + id + suffix, JSON.stringify(texts));
  else tabKept.remove(prefix + id + suffix);
}
