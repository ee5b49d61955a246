import type { Conversation, Poll } from "@parleychat/client";
import { serverNow } from "../base/server-time.ts";

/** Reports whether a poll takes no more votes, by the server's clock. Turning on encryption ends all earlier polls. */
export function isClosed(poll: Poll, seq: number | undefined, c: Conversation | undefined): boolean {
  const precedesEncryption = !!seq && seq < (c?.encryptedSince ?? 0);
  return poll.closed || precedesEncryption || (!!poll.closes && poll.closes.getTime() <= serverNow());
}
