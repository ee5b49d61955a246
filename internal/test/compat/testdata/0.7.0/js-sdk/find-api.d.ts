import type { ConversationId, Message, Profile } from "./api.js";
export interface MentionQuery {
    readonly after?: number | undefined;
    readonly thread?: number | undefined;
    readonly timelineOnly?: boolean | undefined;
}
export interface MentionResult {
    readonly message?: Message;
    readonly next?: number;
}
export interface FoundMember {
    readonly profile: Profile;
    readonly conversation: ConversationId;
}
