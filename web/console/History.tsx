import { useState } from "preact/hooks";
import { path, query } from "./api.ts";
import { MessageList } from "./MessageList.tsx";
import { Result } from "./Result.tsx";
import { Thread } from "./Thread.tsx";
import type { Messages } from "./types.ts";
import { useLoad } from "./use-load.ts";

const pageSize = 15;

interface Props {
  conversation: string;
  around?: number;
  /** A message to mark and move to. */
  sought?: number;
  reported?: number[];
  /** Offers to ban each sender, for a channel, whose list of members omits the followers. */
  onBanned?: () => void;
}

/** One page of a conversation: the messages around a sequence, or else the newest. */
export function History({ conversation, around, sought, reported = [], onBanned }: Props) {
  const [place, setPlace] = useState<{ before?: number; after?: number }>(
    around ? { after: Math.max(around - Math.ceil(pageSize / 2), 0) } : {},
  );
  const page = useLoad<Messages>(path`/conversations/${conversation}/messages` + query({ ...place, limit: pageSize }));
  const [thread, setThread] = useState<{ root: number; at: number }>();
  const banned = () => {
    page.reload();
    onBanned?.();
  };
  if (thread) {
    return (
      <Thread conversation={conversation} {...thread} reported={reported} onDeleted={page.reload} onClose={() => setThread(undefined)} />
    );
  }
  return (
    <Result of={page}>
      {({ messages, from, to, last }) => (
        <>
          <MessageList
            conversation={conversation}
            messages={messages}
            sought={sought}
            reported={reported}
            onDeleted={page.reload}
            onBanned={onBanned && banned}
            onThread={(root, at) => setThread({ root, at })}
          />
          <div class="buttons">
            {from > 1 && <button onClick={() => setPlace({ before: from })}>Earlier messages</button>}
            {to < last && <button onClick={() => setPlace({ after: to })}>Later messages</button>}
          </div>
        </>
      )}
    </Result>
  );
}
