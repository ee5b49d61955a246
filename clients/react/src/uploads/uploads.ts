import type { Client, ConversationId, Draft, Failure, SendOptions } from "@parleychat/client";
import type { Prepared } from "./prepare.ts";
import type { UploadRecord, UploadStore } from "./upload-store.ts";

const outgoing = (files: readonly Prepared[]) => files.map(({ blob, about }) => ({ ...about, file: blob }));

/** Uploads puts the composer's texts and prepared files into the SDK's outbox, after those that an older version has left. */
export class Uploads {
  /** What the next message must wait for, to keep the order. */
  private turn: Promise<SendOptions | void>;
  private storing = 0;

  constructor(
    private readonly client: Client,
    store: UploadStore,
  ) {
    this.turn = client.durable && globalThis.indexedDB ? this.migrate(store) : Promise.resolve();
  }

  /** volatile reports whether a message would be lost with the page. */
  get volatile(): boolean {
    return this.storing > 0 || this.inMemory;
  }

  /** Whether the outbox has an unsent message that is only in memory, or whose file is. */
  get inMemory(): boolean {
    const { client } = this;
    const unstored = (d: Draft) => d.status !== "sent" && (!client.durable || "parleyInMemory" in d);
    return client.connection.error?.code !== "erased" && client.conversations().some(({ id }) => client.drafts(id).some(unstored));
  }

  /** send resolves when the message is in the outbox. `late` has more options, and must resolve soon: later messages wait too. */
  async send(
    id: ConversationId,
    files: readonly Prepared[],
    caption: string,
    extras: SendOptions,
    late?: Promise<SendOptions>,
  ): Promise<void> {
    this.storing++;
    try {
      this.turn = this.turn.then(() => late);
      await this.enter(id, files, caption, { ...extras, ...(await this.turn) });
    } finally {
      this.storing--;
    }
  }

  private enter(id: ConversationId, files: readonly Prepared[], caption: string, extras: SendOptions): Promise<unknown> {
    if (files.length === 0) return this.client.send(id, caption, extras);
    return this.client.sendFiles(id, outgoing(files), { ...extras, caption });
  }

  private enterFailed({ id, conversation, files, caption, extras }: UploadRecord, { code, message }: Failure): Promise<unknown> {
    const options = { ...extras, caption, key: id, parleyFailure: { code: String(code), message } };
    return this.client.sendFiles(conversation, outgoing(files), options);
  }

  /** The key prevents a duplicate if two tabs do this, or the page closes before a record is removed. */
  private async migrate(store: UploadStore): Promise<void> {
    const records = await store.all().catch(() => []);
    for (const record of records.sort((a, b) => a.at - b.at)) {
      const { id, conversation, files, caption, extras, error } = record;
      try {
        if (error) await this.enterFailed(record, error);
        else await this.enter(conversation, files, caption, { ...extras, key: id }).catch((e: Failure) => this.enterFailed(record, e));
        await store.remove(id);
      } catch {
        // The record stays for the next page.
      }
    }
  }
}
