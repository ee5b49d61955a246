import type { Message } from "@parleychat/client";

/** Action is what one may do with a message: "show" goes to the one that it answers, "view"
 * shows its file large, "edits" what it was before, "who" who has reacted. */
export type Action = "react" | "reply" | "copy" | "select" | "edit" | "forward" | "delete" | "report" | "retry" | "show" | "view" | "edits" | "who"
  | "pin" | "unpin" | "thread" | "votes" | "close poll" | "sender" | "ban" | "silence" | "block";

/** Act does it: "react" with an emoji, "view" with one of the files. */
export type Act = (what: Action, message: Message, which?: string) => void;
