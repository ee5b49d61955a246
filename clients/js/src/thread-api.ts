// The public types of threads.
import type { Message, UserId } from "./api.js";

/** What the root of a thread shows of its replies. */
export interface ThreadSummary {
  /** How many replies the user can read. */
  readonly count: number;
  /** The sequence of the newest reply. */
  readonly last: number;
  /** The last three authors, newest first. */
  readonly authors: readonly UserId[];
  /** Whether new replies count as unread for the user, and notify them. */
  readonly following: boolean;
  /** When the newest reply was sent. */
  readonly lastAt?: Date;
}

/** A followed thread with unread replies. */
export interface UnreadThread {
  /** The sequence of its root. */
  readonly root: number;
  /** The sequence of the first unread reply. */
  readonly first: number;
  /** The sequence of the newest unread reply. */
  readonly last: number;
  readonly count: number;
  /** How many of them mention the user. `Conversation.mentions` includes them. Absent if there are none. */
  readonly mentions?: number;
}

/** A page of a conversation's threads. */
export interface ThreadPage {
  /** The roots, newest first. It can be empty although there is another page. */
  readonly roots: readonly Message[];
  /** Set if there may be another page. Pass it as `after`. */
  readonly next?: string;
}

/** Options of `markRead`. */
export interface MarkOptions {
  /** Leaves threads unread. Set it if the screen collapses threads. */
  readonly timelineOnly?: boolean;
}
