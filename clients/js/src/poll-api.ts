// The public types of polls.
import type { SendOptions, UserId } from "./api.js";

/** The rules of a poll. They cannot change once it is sent. */
export interface PollSettings {
  /** How many options a voter can choose. Default 1. */
  readonly maxChoices?: number;
  /** Hides who chose what from the other members, but not from the server. Not in an encrypted conversation. */
  readonly anonymous?: boolean;
  /** When the poll closes by itself. */
  readonly closes?: Date;
}

/** Options of `sendPoll`. */
export interface SendPollOptions extends PollSettings, Omit<SendOptions, "card" | "media" | "markdown" | "forwarded"> {}

/** One option of a poll, with its votes. */
export interface PollOption {
  readonly text: string;
  readonly count: number;
  /** Whether the user has chosen it. */
  readonly mine: boolean;
  /** The first 20 voters. Empty in an anonymous poll. */
  readonly users: readonly UserId[];
}

/** A poll with its current totals. */
export interface Poll {
  readonly question: string;
  /** A vote names options by their index in this list. */
  readonly options: readonly PollOption[];
  /** How many options a voter can choose. */
  readonly maxChoices: number;
  /** The author has hidden the voters' names. In a channel they are always hidden. */
  readonly anonymous: boolean;
  /** How many users have voted. */
  readonly voters: number;
  /** Whether someone has closed it. It also takes no votes after `closes`. */
  readonly closed: boolean;
  /** When it closes by itself. No event reports that. */
  readonly closes?: Date;
  /** This device cannot decrypt some votes, so the totals may be too low. */
  readonly incomplete?: boolean;
}

/** A page of the users who chose an option. */
export interface VoterPage {
  readonly users: readonly UserId[];
  /** Set if there is another page. Pass it as `after`. */
  readonly next?: string;
}
