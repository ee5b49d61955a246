import type { ThreadTarget } from "../base/thread.ts";
import { ThreadContext } from "../state/open-thread.ts";
import { Chat } from "./Chat.tsx";

/** ThreadPanel shows a thread beside its conversation, or over it where there is no room. */
export function ThreadPanel({ thread, close }: { thread: ThreadTarget; close: () => void }) {
  return (
    <ThreadContext.Provider value={thread}>
      <Chat key={`${thread.conversation} ${thread.root}`} id={thread.conversation} panel={{ thread, close }} />
    </ThreadContext.Provider>
  );
}
