import { type Attachment, type StreamedAttachment } from "./attachment.js";
import { Operations } from "./operations.gen.js";
import type { CallOptions, KeyedOptions } from "./transport.js";
import type * as t from "./types.gen.js";
export interface FeedPage extends t.EventPage {
    gap: boolean;
}
export declare class Parley extends Operations {
    forTenant(tenant: number): Parley;
    sendFile(conversation: string, attachment: Attachment | StreamedAttachment | File, message: Omit<t.PostMessageRequest, "kind" | "data" | "media">, options?: KeyedOptions): Promise<t.Sent>;
    streamReply(conversation: string, parts: AsyncIterable<string> | Iterable<string>, message: t.StartReplyRequest, options?: KeyedOptions): Promise<t.Sent>;
    events(query?: t.ListEventsQuery, options?: CallOptions): AsyncGenerator<FeedPage, void>;
    exportUser(user: string, options?: CallOptions): AsyncGenerator<t.Exported, void>;
    eraseUser(user: string, query?: t.EraseUserQuery, options?: CallOptions): Promise<t.Erased>;
}
