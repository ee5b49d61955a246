// The types of `Client.findMention` and `Client.searchMembers`.
import type { ConversationId, Message, Profile } from "./api.js";

/** Options of `Client.findMention`. */
export interface MentionQuery {
  /** Only messages after this sequence. */
  readonly after?: number | undefined;
  /** Only replies to this root. */
  readonly thread?: number | undefined;
  /** Leaves out the replies that are only in a thread. */
  readonly timelineOnly?: boolean | undefined;
}

/** The result of `Client.findMention`. Without either field, there is no unread mention. */
export interface MentionResult {
  readonly message?: Message;
  /** The search stopped early. Pass this as `after` to continue. */
  readonly next?: number;
}

/** A person whom `Client.searchMembers` has found. */
export interface FoundMember {
  readonly profile: Profile;
  /** A group that the user shares with them. */
  readonly conversation: ConversationId;
}
