import type { Client, ConversationId, Item, Message } from "@parleychat/client";

/**
 * Reports changes to the messages that a search has found, until the returned function is called.
 * The device need not hold them. An event then names only a range, and the shown messages in it are read again.
 */
export function followFound(client: Client, shown: () => readonly Message[], apply: (id: ConversationId, items: readonly Item[]) => void) {
  const doubted = new Map<string, Message>();
  let reading = false;
  async function read() {
    if (reading) return;
    reading = true;
    const failed: Message[] = [];
    for (const [key, message] of doubted) {
      const { conversation, seq } = message;
      doubted.delete(key);
      const page = await client.history(conversation, { after: seq - 1, limit: 1 }).catch(() => undefined);
      if (page && !page.partial) apply(conversation, page.items);
      else failed.push(message);
    }
    for (const message of failed) doubted.set(message.messageId, message);
    reading = false;
  }
  const stop = client.on("amended", ({ id, items, again }) => {
    apply(id, items);
    if (!again) return;
    for (const m of shown()) if (m.conversation === id && again.from <= m.seq && m.seq <= again.to) doubted.set(m.messageId, m);
    void read();
  });
  const stopRetrying = client.on("connection", () => {
    if (client.connection.status === "online") void read();
  });
  return () => {
    stop();
    stopRetrying();
    doubted.clear();
  };
}
