import { useState } from "preact/hooks";
import { path, query } from "./api.ts";
import { MessageRow } from "./MessageRow.tsx";
import { Result } from "./Result.tsx";
import type { Messages } from "./types.ts";
import { useLoad } from "./use-load.ts";

const pageSize = 15;

interface Props {
  conversation: string;
  around?: number;
  reported?: number[];
  onDeleted?: () => void;
}

/** One page of a conversation: the messages around a sequence, or else the newest. */
export function History({ conversation, around, reported = [], onDeleted }: Props) {
  const [place, setPlace] = useState<{ before?: number; after?: number }>(
    around ? { after: Math.max(around - Math.ceil(pageSize / 2), 0) } : {},
  );
  const page = useLoad<Messages>(path`/conversations/${conversation}/messages` + query({ ...place, limit: pageSize }));
  return (
    <Result of={page}>
      {({ messages, from, to, last }) => (
        <>
          {messages.length === 0 ? (
            <p class="card empty">No messages here. They may have expired.</p>
          ) : (
            <ol class="card rows messages">
              {messages.map((m) => (
                <MessageRow
                  key={m.seq}
                  conversation={conversation}
                  message={m}
                  reported={reported.includes(m.seq)}
                  onDeleted={() => {
                    page.reload();
                    onDeleted?.();
                  }}
                />
              ))}
            </ol>
          )}
          <div class="buttons">
            {from > 1 && <button onClick={() => setPlace({ before: from })}>Earlier messages</button>}
            {to < last && <button onClick={() => setPlace({ after: to })}>Later messages</button>}
          </div>
        </>
      )}
    </Result>
  );
}
