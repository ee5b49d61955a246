import { type ConversationId } from "@parleychat/client";
import type { ThreadTarget } from "../base/thread.ts";
export declare const ThreadContext: import("react").Context<ThreadTarget | null>;
export declare function useThreadRoot(id: ConversationId): number | undefined;
export declare function useOpenThread(): (conversation: ConversationId, root: number) => void;
export declare function useRequestedThread(id: ConversationId | null, open: (thread: ThreadTarget) => void): void;
