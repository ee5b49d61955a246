import type { VoterPage } from "../poll-api.js";
import { fromHex, toHex } from "../wire/bytes.js";
import { ReplyCalls } from "./reply-calls.js";

/** What a tab asks for to write and read annotations. */
export class AnnotationCalls extends ReplyCalls {
  /** Sets an annotation, or with an empty value removes it. */
  async annotate(id: string, seq: number, type: number, value: Uint8Array): Promise<void> {
    await this.inTurn("annotate " + id, async () => {
      await this.ask({ annotate: { conversation: fromHex(id), seq, type, value } }, true);
      await this.refresh(id, seq);
    });
  }

  async voters(id: string, seq: number, option: number, after: string): Promise<VoterPage> {
    const { voters } = await this.ask({ voters: { conversation: fromHex(id), seq, option, cursor: fromHex(after) } }, true);
    return { users: voters?.users ?? [], ...(voters?.cursor.length && { next: toHex(voters.cursor) }) };
  }

  /** Brings a message up to date, because its push may come later, or in a channel never. After a failure it stays as it is. */
  async refresh(id: string, seq: number): Promise<void> {
    await this.readAmendments(id, seq).catch(() => {});
  }
}
