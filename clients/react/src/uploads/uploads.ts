import type { Client, ConversationId, SendOptions } from "@parleychat/client";
import type { Prepared } from "./prepare.ts";
import type { UploadStore } from "./upload-store.ts";

/** Uploads puts the composer's texts and prepared files into the SDK's outbox, after those that an older version has left. */
export class Uploads {
  private migrating: Promise<void> | undefined;
  private storing = 0;

  constructor(
    private readonly client: Client,
    store: UploadStore,
  ) {
    if (client.durable && globalThis.indexedDB) this.migrating = this.migrate(store);
  }

  /** volatile reports whether a message would be lost with the page. */
  get volatile(): boolean {
    const { client } = this;
    return this.storing > 0 || (!client.durable && client.conversations().some(({ id }) => client.drafts(id).some((d) => d.upload)));
  }

  /** send resolves when the message is in the outbox. */
  async send(id: ConversationId, files: readonly Prepared[], caption: string, extras: SendOptions): Promise<void> {
    this.storing++;
    try {
      await this.migrating;
      await this.enter(id, files, caption, extras);
    } finally {
      this.storing--;
    }
  }

  private enter(id: ConversationId, files: readonly Prepared[], caption: string, extras: SendOptions): Promise<unknown> {
    if (files.length === 0) return this.client.send(id, caption, extras);
    const outgoing = files.map(({ blob, about }) => ({ ...about, file: blob }));
    return this.client.sendFiles(id, outgoing, { ...extras, caption });
  }

  /** The key prevents a duplicate if two tabs do this, or the page closes before a record is removed. */
  private async migrate(store: UploadStore): Promise<void> {
    const records = await store.all().catch(() => []);
    for (const { id, conversation, files, caption, extras } of records.sort((a, b) => a.at - b.at)) {
      try {
        await this.enter(conversation, files, caption, { ...extras, key: id });
        await store.remove(id);
      } catch {
        // The record stays for the next page.
      }
    }
  }
}
