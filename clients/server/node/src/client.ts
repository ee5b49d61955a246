import { describe, load, sha256, type Attachment, type StreamedAttachment } from "./attachment.js";
import { Operations } from "./operations.gen.js";
import { byCursor, iterate } from "./pages.js";
import { ReplyWriter } from "./reply.js";
import type { CallOptions, KeyedOptions } from "./transport.js";
import type * as t from "./types.gen.js";
import { fieldsOf } from "./values.js";

export interface FeedPage extends t.EventPage {
  /** Events are missing. One of the type `parley.gap.v1` takes their place, and has the reason. */
  gap: boolean;
}

/** A client of the admin API. */
export class Parley extends Operations {
  /** Returns a client for one tenant, with the same options. The key must be from `parley key create --all-tenants`. */
  forTenant(tenant: number): Parley {
    return this.withTenant(Parley, tenant);
  }

  /** Uploads a file, and sends it as a message or a notice. The message's `text` becomes the caption. */
  async sendFile(
    conversation: string,
    attachment: Attachment | StreamedAttachment | File,
    message: Omit<t.PostMessageRequest, "kind" | "data" | "media">,
    options?: KeyedOptions,
  ): Promise<t.Sent> {
    const loaded = await load(attachment);
    const file = loaded.content;
    const { text, ...fields } = fieldsOf("message", message);
    const body = describe(loaded, file.size, text ?? "");
    const upload = { from: fields.from, size: file.size, type: file.type, sha256: await sha256(file) };
    const ticket = await this.uploadAs(conversation, upload, options);
    await this.call({ id: "put-file", method: "PUT", path: ticket.url, repeat: "safe", file }, options);
    return this.postMessage(conversation, { ...fields, ...body, media: [ticket.media] }, options);
  }

  /** Sends a reply that readers see grow, until `parts` ends or a reader stops it. An error or an abort ends it as failed. */
  async streamReply(
    conversation: string,
    parts: AsyncIterable<string> | Iterable<string>,
    message: t.StartReplyRequest,
    options?: KeyedOptions,
  ): Promise<t.Sent> {
    return new ReplyWriter(this, conversation).write(parts, message, options);
  }

  /** Yields the event feed. Store each page's cursor after its events. With `wait` it never ends, and otherwise at the newest event. */
  async *events(query: t.ListEventsQuery = {}, options?: CallOptions): AsyncGenerator<FeedPage, void> {
    const next = ({ more, cursor }: t.EventPage) => (more || query?.wait ? { cursor } : undefined);
    for await (const page of iterate(query, (at) => this.listEvents(at, options), next)) {
      yield { ...page, gap: page.events.some((event) => event.type === "parley.gap.v1") };
    }
  }

  /** Yields all data that a user can see: the user, and then each conversation followed by its messages. */
  async *exportUser(user: string, options?: CallOptions): AsyncGenerator<t.Exported, void> {
    const get = (at: t.ExportUserQuery) => this.exportUserStep(user, at, options);
    for await (const lines of iterate<t.ExportUserQuery, t.Exported[]>({}, get, (lines) => byCursor(lines.at(-1)!))) {
      yield* lines.slice(0, -1);
    }
  }

  /** Erases a user, with as many requests as that takes. */
  async eraseUser(user: string, query: t.EraseUserQuery = {}, options?: CallOptions): Promise<t.Erased> {
    const total = { deleted: 0, kept: 0 };
    for await (const step of iterate<t.EraseUserQuery, t.Erased>(query, (at) => this.eraseUserStep(user, at, options), byCursor)) {
      total.deleted += step.deleted;
      total.kept += step.kept;
    }
    return total;
  }
}
