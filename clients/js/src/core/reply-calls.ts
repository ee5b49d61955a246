import { ParleyError } from "../errors.js";
import type { ExtrasRecord } from "../store.js";
import { failureOf } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { onlineWait } from "./ask.js";
import { GovernCalls } from "./govern.js";

/** What a tab asks for to write or stop a streamed reply. */
export class ReplyCalls extends GovernCalls {
  /** Sends a placeholder and returns its sequence, or 0 if the reply must be sent as an ordinary message. */
  async startReply(draft: string, id: string, extras: ExtrasRecord): Promise<number> {
    const { core } = this;
    const { outbox } = core;
    // A placeholder that waited in the outbox could outlive its writer.
    if (
      !outbox.drafts.has(draft) &&
      (core.gate.pins.has(id) || core.files.holds(id) || core.uploads.holds(id) || !(await core.online(onlineWait).catch(() => undefined)))
    )
      return 0;
    const d = outbox.enter(draft, id, wire.KIND_TEXT, "", undefined, { ...extras, streaming: true });
    core.live.sent(id);
    while (d.r.status === "queued" && outbox.drafts.has(draft)) {
      await new Promise((resolve) => setTimeout(resolve, 20));
      core.usable();
    }
    const error = failureOf(d.r);
    if (!error) return d.r.seq;
    outbox.discard(draft);
    if (["encrypted", "unsupported", "too_large", "rejected"].includes(error.code)) return 0;
    throw new ParleyError(error.code, error.message);
  }

  /** Returns whether a reader has asked to stop. */
  async appendText(id: string, seq: number, offset: number, text: string): Promise<boolean> {
    return !!(await this.ask({ appendText: { conversation: fromHex(id), seq, offset, text } }, true)).appended?.stop;
  }

  async finishText(id: string, seq: number, text: string, failed = false): Promise<void> {
    await this.ask({ finishText: { conversation: fromHex(id), seq, text, failed } }, true);
  }

  async stopText(id: string, seq: number): Promise<void> {
    await this.ask({ stopText: { conversation: fromHex(id), seq } }, true);
  }
}
