// An outbox in memory is lost with the page. The tab keeps its texts, and returns them to their inputs after a reload.
import type { Client, ConversationId } from "@parleychat/client";
import { tabKept } from "../base/kept.ts";
import { inputKey } from "../base/thread.ts";

type Unsent = [draft: string, input: string, text: string];

const suffix = "/unsent";

/** Records the texts and captions of a conversation's unsent messages, if the outbox is in memory. */
export function keepUnsent(client: Client, prefix: string, id: ConversationId): void {
  const texts = (client.durable ? [] : client.drafts(id)).flatMap((d): Unsent[] => {
    const text = d.text ?? d.caption;
    return text && d.status !== "sent" && (!d.card || d.link) ? [[d.id, inputKey(id, d.thread), text]] : [];
  });
  if (texts.length > 0) tabKept.set(prefix + id + suffix, JSON.stringify(texts));
  else tabKept.remove(prefix + id + suffix);
}

/** Returns the recorded texts once, the newest first. It omits those that the outbox still has, from the database or another tab. */
export function takeLost(client: Client, prefix: string): Unsent[] {
  return tabKept.keys().flatMap((key) => {
    if (!key.startsWith(prefix) || !key.endsWith(suffix)) return [];
    const id = key.slice(prefix.length, -suffix.length);
    if (id.length !== 32) return []; // of a user whose name begins with this one's
    const texts = JSON.parse(tabKept.get(key)!) as Unsent[];
    keepUnsent(client, prefix, id);
    return texts.filter(([draft]) => !client.drafts(id).some((d) => d.id === draft)).reverse();
  });
}
