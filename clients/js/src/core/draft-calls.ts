import type { Draft } from "../api.js";
import { attachmentKindOf } from "../attachment.js";
import { StoreError } from "../errors.js";
import { OPAQUE } from "../file-types.js";
import type { ExtrasRecord, FileRecord } from "../store.js";
import { draftView } from "../views.js";
import type { Core } from "./core.js";
import type { FileMessage } from "./draft-files.js";
import { StoredCopies } from "./file-copies.js";
import type { Entry } from "./pending.js";

/** The calls that add, resend and discard drafts. */
export function draftCalls(core: Core) {
  async function send(
    id: string,
    conversation: string,
    kind: number,
    text: string | undefined,
    data: Uint8Array | undefined,
    extras: ExtrasRecord,
  ): Promise<Draft> {
    return core.files.inOrder(conversation, () => {
      const d = core.outbox.drafts.enter(id, conversation, kind, text, data, extras);
      core.typing.set(conversation, false);
      return entered(d);
    });
  }

  function draftFileRecord(id: string): FileRecord | undefined {
    return core.files.all().find((file) => file.id === id);
  }

  async function entered(d: Entry): Promise<Draft> {
    const draft = draftView(d.r);
    core.writer.retry();
    await new Promise<void>((resolve, reject) => {
      d.takenBack = () => reject(new StoreError("store_full", "storage is full"));
      core.committed().then(resolve, reject);
    });
    return draft;
  }

  return {
    send,
    draftFileRecord,

    sendFiles(message: FileMessage): Promise<Draft> {
      core.typing.set(message.conversation, false);
      return new Promise((resolve, reject) => {
        core.files.enter(message, (d) => resolve(entered(d))).catch(reject);
      });
    },

    /** Returns the outbox's copy of a file. A blob URL has the page's origin, so a document gets a type that runs no script. */
    async draftFile(id: string): Promise<Blob> {
      const type = draftFileRecord(id)?.type ?? OPAQUE;
      return new StoredCopies(core).read(id, attachmentKindOf(type) === "document" ? OPAQUE : type);
    },

    /** Tabs with the SDK of 0.7.0 call `send` by this name for a card, a thread or a mention of everyone. */
    sendExtended: send,

    async resend(old: string, id: string): Promise<Draft> {
      const { files, outbox } = core;
      return files.inOrder(outbox.drafts.get(old)?.r.conversation ?? "", () => entered(outbox.drafts.again(old, id)));
    },

    async sendFirst(id: string): Promise<void> {
      core.usable();
      const d = core.outbox.drafts.get(id);
      if (d) core.uploads.sendFirst(d);
      core.outbox.pump();
      await core.committed();
    },

    async discard(id: string): Promise<void> {
      core.outbox.drafts.discard(id);
      await core.committed();
    },
  };
}
