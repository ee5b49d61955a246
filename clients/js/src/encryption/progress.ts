// Which messages of a conversation this device has, lacks, and has yet to report or back up.
import type { Span, UnseenReply } from "../store.js";
import { covering, union } from "./spans.js";

/** How soon a status note is owed. */
export const [NOT_OWED, BATCHED, URGENT] = [0, 1, 2];

const haveMax = 2_048;

/** The age keys of a request. */
export interface RequestKeys {
  readonly identity: string;
  readonly recipient: string;
}

/** The part of a room's record that notes, ticks and backups need. */
export interface Progress {
  /** The sequences that were decrypted or need nothing, and a superset of those that are requested from their authors. */
  have: Span[];
  want: Span[];
  /** Only the user's own messages are requested. No device may have them, so that can last for months. */
  wantsOwnOnly?: boolean;
  /** The part of `want` that is readable, and lacks only its latest edit; see missed-edits.ts. */
  outdated?: Span[];
  /** Imported messages have yet to be compared with the server's edits. */
  imported?: boolean;
  /** The same for reactions and votes, and the messages that lack some; see responses.ts. */
  checkResponses?: boolean;
  wantResponses: Span[];
  /** Up to this sequence, everything that is not in `have` has been considered for `want`. */
  surveyed: number;
  /** A requested message has arrived, or is no longer needed. */
  recount: boolean;
  /** The keys to which authors resend, and those from before this device asked again. */
  requestKeys?: (RequestKeys & { readonly earlier?: RequestKeys | undefined }) | undefined;
  /** The `Lists.standing` with which this device last asked. */
  askedAs: string;
  /** The hashes of the former members who were asked with a direct note, each with one of their messages, which gives their name. */
  formerAuthors: Record<string, number>;
  /** The messages that the user has not been shown, and those that their other devices have shown; see unseen.ts. */
  unseen: Span[];
  elsewhere: Span[];
  /** The unseen messages that have arrived, and are thread-only replies. */
  unseenReplies?: UnseenReply[];
  /** How far the app has marked messages as read here, what the last note said of that, and up to where it matters; see marked.ts. */
  marked: number;
  markedReported: number;
  disputed: number;
  /** The read marks of all members have reached this. */
  passed: number;
  owed: number;
  /** The part of `owed` that arose after the last status note was made. That note may still be in flight. */
  owedSince: number;
  /** `surveyed` when the last status note was made, and when that was by this device's clock. */
  reported: number;
  reportedAt: number;
  /** Other devices' answers wait to be opened, and their requests to be answered. */
  answers: boolean;
  requests: boolean;
  /** The hashes of the users who may have a request, and of those whose pin has changed since it was decided. */
  requesters: string[];
  repinned: string[];
  /** Messages that the core may hold as unreadable, and that have changed. */
  refresh: Span[];
  /** Up to `checked`, the own messages that each member has not confirmed; and those to check again. */
  checked: number;
  lacking: Record<string, Span[]>;
  recheck: Span[];
  /** The own messages that a former member has not confirmed. They are checked again when the members gain a user. */
  excused: Span[];
  /** Changed since the last backup. */
  unsaved: Span[];
}

/** What these functions need of a room. */
interface Tracked {
  readonly r: Progress & { readonly seq: number };
  save(): void;
}

/** Returns the progress of a room that has read up to a sequence without keeping any. */
export function blankProgress(seq: number): Progress {
  return {
    have: [],
    want: [],
    wantResponses: [],
    surveyed: 0,
    recount: false,
    askedAs: "",
    formerAuthors: {},
    unseen: [],
    elsewhere: [],
    marked: 0,
    markedReported: 0,
    disputed: 0,
    passed: 0,
    owed: NOT_OWED,
    owedSince: NOT_OWED,
    reported: 0,
    reportedAt: 0,
    answers: false,
    requests: false,
    requesters: [],
    repinned: [],
    refresh: [],
    checked: seq,
    lacking: {},
    recheck: [],
    excused: [],
    unsaved: seq > 0 ? [[1, seq]] : [],
  };
}

/** Whether the device asks others to resend anything. */
export const isAsking = (r: Progress): boolean => r.want.length + r.wantResponses.length > 0;

/** Records that messages are readable or need nothing. */
export function gain(room: Tracked, from: number, to: number): void {
  const { r } = room;
  r.have = union(r.have, [[from, to]]).slice(-haveMax);
  if (from <= r.surveyed + 1 && to <= r.seq + 1) r.surveyed = Math.max(r.surveyed, to);
  room.save();
}

export function owe(room: Tracked, urgency: number): void {
  room.r.owedSince = Math.max(room.r.owedSince, urgency);
  if (room.r.owed >= urgency) return;
  room.r.owed = urgency;
  room.save();
}

/** Adds sequences to one of the lists that may hold more than is needed. */
export function mark(room: Tracked, list: "refresh" | "recheck" | "unsaved", spans: readonly Span[]): void {
  if (spans.length === 0) return;
  room.r[list] = covering(union(room.r[list], spans), 64);
  room.save();
}
