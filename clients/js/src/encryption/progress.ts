// Which messages of a conversation this device has, lacks, and has yet to report or back up.
import type { Span } from "../store.js";
import { covering, union } from "./spans.js";

/** How soon a status note is owed. */
export const [NOT_OWED, BATCHED, URGENT] = [0, 1, 2];

const haveMax = 2_048;

/** The part of a room's record that notes, ticks and backups need. */
export interface Progress {
  /** The sequences that were decrypted or need nothing, and a superset of those that are requested from their authors. */
  have: Span[];
  want: Span[];
  /** Up to this sequence, everything that is not in `have` has been considered for `want`. */
  surveyed: number;
  /** A requested message has arrived, or is no longer needed. */
  recount: boolean;
  /** The age keys to which authors resend. */
  requestKeys?: { readonly identity: string; readonly recipient: string } | undefined;
  owed: number;
  /** `surveyed` when the last status note was made, and when that was by this device's clock. */
  reported: number;
  reportedAt: number;
  /** Other devices' answers wait to be opened, and their requests to be answered. */
  answers: boolean;
  requests: boolean;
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
    surveyed: 0,
    recount: false,
    owed: NOT_OWED,
    reported: 0,
    reportedAt: 0,
    answers: false,
    requests: false,
    refresh: [],
    checked: seq,
    lacking: {},
    recheck: [],
    excused: [],
    unsaved: seq > 0 ? [[1, seq]] : [],
  };
}

/** Records that messages are readable or need nothing. */
export function gain(room: Tracked, from: number, to: number): void {
  const { r } = room;
  r.have = union(r.have, [[from, to]]).slice(-haveMax);
  if (from <= r.surveyed + 1 && to <= r.seq + 1) r.surveyed = Math.max(r.surveyed, to);
  room.save();
}

export function owe(room: Tracked, urgency: number): void {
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
