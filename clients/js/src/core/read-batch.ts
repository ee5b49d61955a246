import { isRetry } from "../views.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { looksEncrypted } from "./gate.js";
import type { Answer, Session } from "./session.js";

/** How many reads one request can carry. */
export const batchMax = 50;

export type Read = readonly [id: string, request: Init<wire.Read>, answer: Answer];

/** Makes reads in as few requests as their results fit. One that fails, or turns out to be encrypted, is made again alone. */
export function readBatch(s: Session, encrypted: ReadonlySet<string>, reads: readonly Read[]): void {
  if (reads.length === 0) return;
  s.write({ readBatch: { reads: reads.map((read) => read[1]) } }, (reply) => {
    if (reply?.error && isRetry(reply.error.code)) return reads.forEach((read) => read[2](reply)); // each one backs off
    const results = reply?.readResults?.results ?? [];
    const answered = results.length || reads.length;
    reads.slice(0, answered).forEach(([id, request, answer], i) => {
      const field = request.history ? "page" : request.members ? "members" : "amendments";
      const m: wire.ServerMessage = { replyTo: 0, [field]: results[i]?.[field] };
      if (m[field] && !encrypted.has(id) && !looksEncrypted(m)) answer(m);
      else s.ask(request, answer);
    });
    readBatch(s, encrypted, reads.slice(answered));
  });
}
