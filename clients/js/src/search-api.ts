// The types of `Client.search`.
import type { ConversationId, Kind, Message, Range, UserId } from "./api.js";

/** Options of `Client.search`. */
export interface SearchOptions {
  /** Default: all of the user's conversations. */
  readonly conversation?: ConversationId | undefined;
  readonly sender?: UserId | undefined;
  /** `text`, `image`, `video`, `audio` or `document`. */
  readonly kind?: Kind | undefined;
  /** Only messages sent at this time or later. */
  readonly since?: Date | undefined;
  /** Only messages sent before this time. */
  readonly until?: Date | undefined;
  /** How many hits, at most 100. Default 20. */
  readonly limit?: number | undefined;
  /** Searches only what this device holds, and sends nothing to the server. */
  readonly deviceOnly?: boolean | undefined;
  /** Also searches messages that the server has archived, which is slower. */
  readonly archive?: boolean | undefined;
  /** From the previous result for the same query and options. */
  readonly cursor?: SearchCursor | undefined;
  /** Ends the search, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Only messages that are of one of these kinds, or have such a file. With this or `kind`, the query may be empty. */
  readonly kinds?: readonly Kind[] | undefined;
  /** Returns as soon as there are hits, so a result can be short before the end. */
  readonly eager?: boolean | undefined;
}

declare const opaque: unique symbol;

/** Where a search continues. It holds messages, so keep it in memory only. */
export interface SearchCursor {
  readonly [opaque]: true;
}

/** A part of a text, in UTF-16 code units as `String.slice` takes them. */
export type MatchRange = readonly [start: number, end: number];

/** A message that matches. */
export interface SearchHit {
  readonly conversation: ConversationId;
  readonly message: Message;
  /** What was searched: the text, or the caption and the file names, one on each line. */
  readonly text: string;
  /** The matches in `text`, in order. */
  readonly ranges: readonly MatchRange[];
}

/** What a search has left out, in this result and those before it. */
export interface SearchSkipped {
  /** The server was unreachable or cannot search, so only this device was searched. */
  readonly offline: boolean;
  /** Some conversations are on a shard that did not answer. */
  readonly unavailable: boolean;
  /** Archived messages; see `SearchOptions.archive`. */
  readonly archive: boolean;
  /** Encrypted messages that this device has not decrypted. */
  readonly encrypted: readonly { readonly conversation: ConversationId; readonly ranges: readonly Range[] }[];
}

/** One page of a search. */
export interface SearchResult {
  /** Newest first, also across pages if the server has the feature `sorted_search`. No message comes twice. */
  readonly hits: readonly SearchHit[];
  /** Set if there may be more hits. */
  readonly cursor?: SearchCursor;
  readonly skipped: SearchSkipped;
}
