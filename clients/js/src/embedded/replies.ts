// Writers of streamed replies, which the native side knows by number.
import type { StreamedReply } from "../api.js";
import type { Client } from "../client.js";
import { ParleyError } from "../errors.js";
import type { AdaptedApi } from "./native-api.js";

/** How many writers are kept. Those that have ended make room for new ones. */
const writersMax = 256;

interface Entry {
  readonly writer: StreamedReply;
  readonly finished: AbortController;
}

export function replyMethods(
  client: Client,
): Pick<AdaptedApi, "streamReply" | "replySeq" | "replyAppend" | "replyFinish" | "replyFail" | "replyStopped"> {
  const entries = new Map<number, Entry>();
  let last = 0;
  const entryOf = (reply: number): Entry => {
    const entry = entries.get(reply);
    if (!entry) throw new ParleyError("too_late", "the reply is finished");
    return entry;
  };
  const refused = ({ signal }: StreamedReply) => signal.reason instanceof ParleyError;

  return {
    streamReply(id, extras) {
      if (entries.size >= writersMax) {
        const ended = [...entries].find(([, e]) => e.finished.signal.aborted || refused(e.writer));
        if (!ended) throw new ParleyError("overloaded", `${writersMax} streamed replies are unfinished`);
        entries.delete(ended[0]);
      }
      entries.set(++last, { writer: client.streamReply(id, extras), finished: new AbortController() });
      return last;
    },
    replySeq: (reply) => entryOf(reply).writer.seq,
    replyAppend: (reply, text) => entryOf(reply).writer.append(text),
    async replyFinish(reply, text) {
      const { writer, finished } = entryOf(reply);
      await writer.finish(text);
      finished.abort();
    },
    async replyFail(reply) {
      const { writer, finished } = entryOf(reply);
      await writer.fail();
      finished.abort();
    },
    async replyStopped(reply) {
      const { writer, finished } = entryOf(reply);
      const either = AbortSignal.any([writer.signal, finished.signal]);
      if (!either.aborted) await new Promise((resolve) => either.addEventListener("abort", resolve));
      if (refused(writer)) throw writer.signal.reason;
      return writer.signal.aborted;
    },
  };
}
