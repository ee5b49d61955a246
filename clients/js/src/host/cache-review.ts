// Deletes cached files whose messages were deleted, have expired, or went with their conversation.
import type { ClientApi, Range } from "../api.js";
import type { ParleyError } from "../index.js";
import type { Attachments } from "./attachments.js";
import type { Source } from "./file-cache.js";

export class CacheReview {
  readonly #client: ClientApi;
  readonly #attachments: Attachments;
  /** Files whose messages are not on the device, and so get no events. The server is asked about them once it is reachable. */
  readonly #unheld = new Set<Source>();
  #asking = false;

  constructor(client: ClientApi, attachments: Attachments) {
    this.#client = client;
    this.#attachments = attachments;
  }

  /** It begins with all files, because a process can be killed between storing a deletion and removing the file. */
  start(): void {
    const client = this.#client;
    client.on("amended", ({ id, items, again }) => {
      const ranges: Range[] = again ? [again] : [];
      for (const item of items) {
        if (item.type === "withheld") ranges.push(item);
        else if (item.deleted) ranges.push({ from: item.seq, to: item.seq });
      }
      if (ranges.length === 0) return;
      void this.#review(({ conversation, seq }) => conversation === id && (!seq || ranges.some((r) => r.from <= seq && seq <= r.to)));
    });
    client.on("draft", ({ id, draft }) => {
      // Its files now enter the cache, but a receipt can arrive after the message was deleted.
      if (draft.seq && draft.media) void this.#review(({ conversation, seq }) => conversation === id && seq === draft.seq);
    });
    client.on("gone", ({ id }) => void this.#review(({ conversation }) => conversation === id));
    client.on("restored", ({ id }) => void this.#review(({ conversation }) => conversation === id));
    client.on("connection", () => void this.#askServer());
    void this.#review(() => true);
  }

  async #review(affected: (source: Source) => boolean): Promise<void> {
    const { downloads } = this.#attachments;
    try {
      for (const source of (await downloads.sources()).filter(affected)) {
        const shown = await this.#isShown(source);
        if (shown === undefined) this.#unheld.add(source);
        else if (!shown) await downloads.delete(source);
      }
    } catch {
      return; // the client has stopped, and the next one reviews everything
    }
    await this.#askServer();
  }

  /** Returns whether a file's message still has it, or undefined if the device does not hold the message. */
  async #isShown({ conversation, seq, media }: Source): Promise<boolean | undefined> {
    try {
      const [item] = (await this.#client.messages(conversation, { from: seq, to: seq })).items;
      return item && item.type === "message" && item.media.includes(media);
    } catch (e) {
      if ((e as ParleyError).code === "unknown") return false;
      throw e;
    }
  }

  async #askServer(): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    for (const source of this.#unheld) {
      if (this.#client.connection.status !== "online") break;
      this.#unheld.delete(source);
      try {
        if (await this.#attachments.isDeleted(source)) await this.#attachments.downloads.delete(source);
      } catch {
        // The next start asks again.
      }
    }
    this.#asking = false;
  }
}
