import type { Message } from "@parleychat/client";
export declare function usePinnedMessages(conversation: string | null | undefined): readonly Message[];
