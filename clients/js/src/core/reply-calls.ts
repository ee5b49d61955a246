import { ParleyError } from "../errors.js";
import type { ExtrasRecord } from "../store.js";
import { failureOf } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { onlineWait, type Asker } from "./ask.js";
import { pause } from "./clock.js";
import type { Core } from "./core.js";

type Needs = Pick<Core, "files" | "gate" | "online" | "outbox" | "typing" | "uploads" | "usable">;

/** The calls that write or stop a streamed reply. */
export function replyCalls(core: Needs, asker: Asker) {
  return {
    /** Sends a placeholder and returns its sequence, or 0 if the reply must be sent as an ordinary message. */
    async startReply(draft: string, id: string, extras: ExtrasRecord): Promise<number> {
      const { outbox } = core;
      // A placeholder that waited in the outbox could outlive its writer.
      if (
        !outbox.drafts.has(draft) &&
        (core.gate.pins.has(id) ||
          core.files.holds(id) ||
          core.uploads.holdsFiles(id) ||
          !(await core.online(onlineWait).catch(() => undefined)))
      )
        return 0;
      const d = outbox.drafts.enter(draft, id, wire.KIND_TEXT, "", undefined, { ...extras, streaming: true });
      core.typing.set(id, false);
      while (d.r.status === "queued" && outbox.drafts.has(draft)) {
        await pause(20);
        core.usable();
      }
      const error = failureOf(d.r);
      if (!error) return d.r.seq;
      outbox.drafts.discard(draft);
      if (["encrypted", "too_large", "rejected"].includes(error.code)) return 0;
      throw new ParleyError(error.code, error.message);
    },

    /** Returns whether a reader has asked to stop. */
    async appendText(id: string, seq: number, offset: number, text: string): Promise<boolean> {
      return !!(await asker.ask({ appendText: { conversation: fromHex(id), seq, offset, text } }, true)).appended?.stop;
    },

    async finishText(id: string, seq: number, text: string, failed = false): Promise<void> {
      await asker.ask({ finishText: { conversation: fromHex(id), seq, text, failed } }, true);
    },

    async stopText(id: string, seq: number): Promise<void> {
      await asker.ask({ stopText: { conversation: fromHex(id), seq } }, true);
    },
  };
}
