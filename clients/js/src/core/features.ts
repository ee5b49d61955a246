import { pollOf } from "../poll.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";

const UNSUPPORTED = 2009;

/** Returns the refusal of a request that needs a feature which the server lacks. That server would drop the field and report success. */
export function unsupported(q: Init<wire.Request>, features: readonly string[]): wire.Error | undefined {
  const cards = q.send?.card || q.edit?.card !== undefined;
  const polls =
    q.voters || pollOf(q.send?.card) || q.annotate?.type === wire.ANNOTATION_VOTE || q.annotate?.type === wire.ANNOTATION_CLOSED;
  const threads = q.send?.thread || q.thread || q.threads || q.followThread || q.acknowledge?.marks?.some((mark) => mark.thread);
  const needed = [
    threads && "threads",
    polls && "polls",
    (q.join?.externalId || q.changeMembers?.ban || q.changeMembers?.unban || q.control?.public !== undefined) && "rooms",
    (q.control?.maxLength ?? q.control?.joinedBefore) !== undefined && "room_limits",
    q.setPush?.topic && "push_topics",
    cards && "cards",
    (q.send?.mentionsEveryone || q.control || q.silence) && "controls",
    q.annotate?.type === wire.ANNOTATION_PIN && "pins",
  ];
  const missing = needed.find((feature) => feature && !features.includes(feature));
  if (!missing) return undefined;
  const message = `the server does not support ${missing}; upgrade it`;
  return { code: UNSUPPORTED, name: "unsupported", message, expected: 0, retryAfterMs: 0 };
}
