import { type Chunk } from "./assistant/chunks.js";
import { type Client, type ConversationId, type UserId } from "./index.js";
interface ChatMessage {
    readonly id: string;
    readonly role: string;
    readonly parts: readonly {
        readonly type: string;
        readonly text?: string;
    }[];
}
interface Chat {
    setMessages(messages: never[]): void;
    resumeStream(): unknown;
}
export declare class ParleyChatTransport {
    #private;
    readonly resumeStreamIsReplay = true;
    constructor(client: Client, conversation: ConversationId, options: {
        readonly assistant: UserId;
    });
    follow({ setMessages, resumeStream }: Chat): () => void;
    readonly sendDecisions: ({ messages }: {
        readonly messages: readonly ChatMessage[];
    }) => Promise<boolean>;
    sendMessages(request: {
        readonly trigger: string;
        readonly messageId: string | undefined;
        readonly messages: readonly ChatMessage[];
        readonly abortSignal: AbortSignal | undefined;
    }): Promise<ReadableStream<Chunk>>;
    reconnectToStream({ abortSignal }?: {
        readonly abortSignal?: AbortSignal | undefined;
    }): Promise<ReadableStream<Chunk> | null>;
}
export {};
