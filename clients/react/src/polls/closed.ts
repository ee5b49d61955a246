import type { Poll } from "@parleychat/client";

/** Reports whether a poll takes no more votes, by this device's clock. */
export const isClosed = (poll: Poll): boolean => poll.closed || (!!poll.closes && poll.closes.getTime() <= Date.now());
