import type { AmendmentRecord, MessageRecord } from "./store.js";
export declare const reactionsBefore: WeakMap<MessageRecord, readonly import("./store.js").ReactionRecord[] | undefined>;
export declare function byMessage(all: readonly AmendmentRecord[]): AmendmentRecord[][];
export declare function amend(m: MessageRecord | undefined, all: readonly AmendmentRecord[]): MessageRecord | undefined;
export declare function withPush(m: AmendmentRecord, a: AmendmentRecord): AmendmentRecord;
