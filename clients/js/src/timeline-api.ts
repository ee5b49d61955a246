// The public types of `Client.timeline`. See docs/sdk/offline.md.
import type { Draft, Message, Tick, Withheld } from "./api.js";
import type { Attachment } from "./attachment-api.js";

/** Options of `Client.timeline`. */
export interface TimelineOptions {
  /** The sequence at which to open. Default: the newest message. */
  readonly around?: number | undefined;
  /** How many rows one load adds, up to 100. Default 25. */
  readonly pageSize?: number;
  /** How many rows are kept besides the drafts: at least four pages, and at most 500. Default 200, or four pages. */
  readonly rowsMax?: number;
  /** Shows one thread: the root with this sequence, its replies and their drafts. Mark it with `markThreadRead`. */
  readonly thread?: number | undefined;
  /** Leaves out thread-only replies, unless the user cannot see their root or they failed to send. Mark it with `timelineOnly`. */
  readonly collapseThreads?: boolean | undefined;
  /** Return true while the reader has scrolled back. New messages then push no rows out: a full timeline sets `hasNewer` instead. */
  readonly hold?: (() => boolean) | undefined;
}

/** One row of a chat screen. Exactly one of `message`, `draft` and `withheld` is set. */
export interface TimelineRow {
  /** Unique in the timeline. It stays the same when a draft becomes a message. */
  readonly key: string;
  /** Whether the user wrote it. */
  readonly own: boolean;
  /** The sender's display name, or else their user ID. Empty if there is no sender, or they were erased. */
  readonly senderName: string;
  /** A reference to the sender's picture, or empty. */
  readonly senderPicture: string;
  /** The text or the caption, or empty. */
  readonly text: string;
  readonly attachments: readonly Attachment[];
  readonly message?: Message;
  readonly draft?: Draft;
  readonly withheld?: Withheld;
  /** Set for the user's own messages. */
  readonly tick?: Tick;
  /** The message that it replies to, once that is loaded and if the user can see it. */
  readonly repliedTo?: Message;
}

/** A snapshot of a timeline. */
export interface TimelineState {
  /** Every sequence from `from` to `to` once, oldest first, unless an option leaves it out. At the newest end, the drafts follow. */
  readonly rows: readonly TimelineRow[];
  readonly from: number;
  /** Below `from` if no message is loaded. Pass it to `markRead`. */
  readonly to: number;
  readonly hasOlder: boolean;
  /** While this is true, new messages are not appended. */
  readonly hasNewer: boolean;
  /** True until the first page has been read. */
  readonly loading: boolean;
  /** A load could not reach the server. It is repeated when the client is online again. */
  readonly partial: boolean;
}

/** A limited range of a conversation that follows new messages, edits, deletions and drafts. Its promises never reject. */
export interface Timeline {
  /** The same object until something changes. So is each of its rows. */
  readonly state: TimelineState;
  /** Calls the listener after each change, and returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void;
  /** Adds a page of older messages. Beyond `rowsMax`, it drops the newest. */
  loadOlder(): Promise<void>;
  /** Adds a page of newer messages. Beyond `rowsMax`, it drops the oldest. */
  loadNewer(): Promise<void>;
  /** Replaces the rows with those around a sequence, or with the newest. */
  jumpTo(seq?: number): Promise<void>;
  /** Returns any message of the conversation: undefined while it loads, and null if the user cannot see it. */
  message(seq: number): Message | null | undefined;
  close(): void;
}
