import type { Client, Conversation } from "@parleychat/client";
import { may } from "../base/may.ts";

/** Whether to offer calls in a conversation. */
export function mayCall(client: Client, c: Conversation): boolean {
  return client.supports("calls") && may.write(c) && !!c.may?.includes("call") && c.peer?.user !== client.user && !c.peer?.service;
}
