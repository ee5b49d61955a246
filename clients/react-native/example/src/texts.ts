import type { Conversation, Message } from "@parleychat/client";

export const titleOf = ({ title, peer }: Conversation): string => title || peer?.name || peer?.user || "Chat";

export function textOf({ text, kind, deleted, event }: Partial<Pick<Message, "text" | "kind" | "deleted" | "event">>): string {
  if (deleted) return "Deleted";
  return text ?? `(${event?.type ?? kind})`;
}
