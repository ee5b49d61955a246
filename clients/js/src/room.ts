// What the SDK's layers share about rooms. See docs/features/rooms.md.
import type { Conversation, ConversationId } from "./api.js";

/** Reports whether a conversation is a room: a channel in which followers can write. */
export const isRoom = (c: Conversation | undefined): boolean => c?.kind === "channel" && c.controls?.permissions.send === "member";

/** Above this many members, the size of the largest group, devices avoid making the same request at the same time. */
export const crowdSize = 500;

/** An open visit, as its client sees it. */
export interface Visiting {
  /** The app has called `leave`. */
  leaving(id: ConversationId): void;
  close(): Promise<void>;
}

/** Each client's open visits. They are kept outside the client, so that an app without rooms does not bundle their code. */
export const visits = /* @__PURE__ */ new WeakMap<object, Set<Visiting>>();
