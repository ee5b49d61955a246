// The client of Parley, for browsers and Node. docs/sdk/javascript.md is its manual.
export type * from "./api.js";
export type * from "./attachment-api.js";
export type { CallStatus, CallSummary } from "./call-api.js";
export type * from "./encryption-api.js";
export type * from "./find-api.js";
export type * from "./link-api.js";
export type * from "./poll-api.js";
export type * from "./search-api.js";
export type * from "./thread-api.js";
export type * from "./timeline-api.js";
export type {
  AmendmentRecord, Changes, ConversationRecord, DraftRecord, ExtrasRecord, LaneRecord, MemberRecord, MessageRecord, MetaRecord, PolicyRecord, ReactionRecord, Saved, Span,
  Store, TallyRecord, ChangeRecord, FileRecord, UploadTicket, SideRecords, AnnotationRecord, Annotations, ReplyRecord, SummaryRecord,
} from "./store.js";
export { amend, byMessage } from "./amend.js";
export { attachmentKindOf, readAttachments } from "./attachment.js";
export { locationMessage } from "./card.js";
export { groupCode } from "./code-text.js";
export { ParleyError, StoreError } from "./errors.js";
export { messageIdOf, normalizeId, sameId, toUuid } from "./ids.js";
export { linkPreviewOf } from "./link.js";
export { matchRanges } from "./match.js";
export { removePosition } from "./photo-position.js";
export { isRoom } from "./room.js";
export { visitRoom, type RoomVisit, type RoomVisitState } from "./room-visit.js";
export { Client } from "./client.js";
export { MemoryStore } from "./memory-store.js";
export { IndexedDBStore } from "./indexeddb-store.js";
