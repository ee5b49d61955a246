import type { ConversationId } from "@parleychat/client";
import type { ThreadTarget } from "../base/thread.ts";
import { ThreadContext } from "../state/open-thread.ts";
import { Chat } from "./Chat.tsx";

interface Props {
  thread: ThreadTarget;
  go: ((id: ConversationId) => void) | undefined;
  close: () => void;
}

/** ThreadPanel shows a thread beside its conversation, or over it where there is no room. */
export function ThreadPanel({ thread, go, close }: Props) {
  return (
    <ThreadContext.Provider value={thread}>
      <Chat key={`${thread.conversation} ${thread.root}`} id={thread.conversation} go={go} panel={{ thread, close }} />
    </ThreadContext.Provider>
  );
}
