import { useState } from "preact/hooks";
import { path, query } from "./api.ts";
import { MessageList } from "./MessageList.tsx";
import { Result } from "./Result.tsx";
import type { ThreadPage } from "./types.ts";
import { useLoad } from "./use-load.ts";

const pageSize = 15;

interface Props {
  conversation: string;
  root: number;
  /** The root, or the reply with which the first page ends. */
  at: number;
  reported: number[];
  onDeleted: () => void;
  onClose: () => void;
}

/** A thread's root, and one page of its replies. */
export function Thread({ conversation, root, at, reported, onDeleted, onClose }: Props) {
  const [place, setPlace] = useState<{ before?: number; after?: number }>(at > root ? { before: at + 1 } : {});
  const page = useLoad<ThreadPage>(path`/conversations/${conversation}/messages/${root}/thread` + query({ ...place, limit: pageSize }));
  function deleted() {
    page.reload();
    onDeleted();
  }
  return (
    <>
      <div class="byline">
        <button onClick={onClose}>Back to the conversation</button>
        <span class="strong">Thread</span>
      </div>
      <Result of={page}>
        {({ root: first, replies, summary, more }) => {
          const before = replies[0]?.seq ?? (place.after ?? root) + 1;
          const after = replies.at(-1)?.seq ?? place.after ?? root;
          return (
            <>
              <MessageList
                conversation={conversation}
                messages={first ? [first, ...replies] : replies}
                reported={reported}
                onDeleted={deleted}
              />
              <div class="buttons">
                {(place.before ? more : !!place.after) && <button onClick={() => setPlace({ before })}>Earlier replies</button>}
                {after < (summary.last ?? 0) && <button onClick={() => setPlace({ after })}>Later replies</button>}
              </div>
            </>
          );
        }}
      </Result>
    </>
  );
}
