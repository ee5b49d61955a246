import type { Client, Draft, LinkPreview, Message } from "@parleychat/client";
import { fromAudience } from "../base/waiting.ts";

/** Returns a card or preview without its picture. */
export function withoutImage<T extends object>(link: T): T {
  return Object.fromEntries(Object.entries(link).filter(([name]) => name !== "image")) as T;
}

/** Returns a message's preview. Its sender chooses the picture, so a room shows that of a follower only if followers can attach files. */
export function shownLink(m: Message | Draft, client: Client): LinkPreview | undefined {
  const c = client.conversation(m.conversation);
  const forbidden = "from" in m && fromAudience(c, m) && c?.controls?.permissions.attach !== "member";
  return m.link && forbidden && !m.own ? withoutImage(m.link) : m.link;
}
