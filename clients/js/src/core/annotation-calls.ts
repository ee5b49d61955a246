import { invalidResponse, ParleyError } from "../errors.js";
import type { VoterPage } from "../poll-api.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import { ANNOTATION_PIN, type Call, type CallStatus } from "../wire/schema.js";
import type { Asker } from "./ask.js";
import type { Lookup } from "./lookup.js";

/** The calls that write and read annotations. */
export function annotationCalls(asker: Asker, lookup: Lookup) {
  /** Sets an annotation, or with an empty value removes it. */
  async function annotate(id: string, seq: number, type: number, value: Uint8Array): Promise<void> {
    await asker.inTurn("annotate " + id, async () => {
      await asker.ask({ annotate: { conversation: fromHex(id), seq, type, value } }, true);
      await asker.refresh(id, seq);
    });
  }

  return {
    annotate,

    async voters(id: string, seq: number, option: number, after: string): Promise<VoterPage> {
      const { voters } = await asker.ask({ voters: { conversation: fromHex(id), seq, option, cursor: fromHex(after) } }, true);
      return { users: voters?.users ?? [], ...(voters?.cursor.length && { next: toHex(voters.cursor) }) };
    },

    /** Acts on a voice or video call. A refusal is returned at once, because a user is waiting. */
    async call(id: string, request: Init<Call>): Promise<CallStatus> {
      if (await asker.unreachable()) throw new ParleyError("network", "not connected");
      const { callStatus } = await asker.ask({ call: { ...request, conversation: fromHex(id) } }, true);
      if (!callStatus) throw invalidResponse();
      return callStatus;
    },

    refresh(id: string, seq: number): Promise<void> {
      return asker.refresh(id, seq);
    },

    async pinMessage(id: string, seq: number, pinned: boolean): Promise<void> {
      await annotate(id, seq, ANNOTATION_PIN, new Uint8Array(pinned ? [1] : []));
      await lookup.load(id).catch(() => {}); // the list is in the state, whose push may come later
    },
  };
}
