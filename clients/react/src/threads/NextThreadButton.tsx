import type { Conversation } from "@parleychat/client";
import type { ThreadTarget } from "../base/thread.ts";
import { Icon } from "../ui/Icon.tsx";
import { Mentioned } from "../ui/Mentioned.tsx";
import { unreadThreadsText } from "./thread-texts.ts";

interface Props {
  conversation: Conversation;
  /** The root of the thread that is open already. */
  except: number | undefined;
  open: (thread: ThreadTarget) => void;
}

/** NextThreadButton opens a conversation's next unread thread, whose root may be far above the view. */
export function NextThreadButton({ conversation, except, open }: Props) {
  const unread = conversation.unreadThreads?.filter(({ root }) => root !== except) ?? [];
  const next = unread.find(({ mentions }) => mentions) ?? unread[0];
  if (!next) return null;
  return (
    <button className="next-thread" onClick={() => open({ conversation: conversation.id, root: next.root })}>
      <Icon name="thread" />
      {unreadThreadsText(unread.length)}
      {!!next.mentions && <Mentioned />}
    </button>
  );
}
