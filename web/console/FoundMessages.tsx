import { useState } from "preact/hooks";
import { ConversationLink } from "./ConversationLink.tsx";
import { date } from "./format.ts";
import { MessageText } from "./MessageText.tsx";
import { MoreButton } from "./MoreButton.tsx";
import { Result } from "./Result.tsx";
import { link } from "./route.ts";
import type { SearchPage } from "./types.ts";
import { useScan } from "./use-scan.ts";
import { UserLink } from "./UserLink.tsx";

const hitsAtOnce = 20;

/** The results of one message search, and what it could not look at. `show` opens a result on the same screen. */
export function FoundMessages({ target, show }: { target: string; show?: (seq: number) => void }) {
  const scan = useScan<SearchPage>(target, (page) => page.messages.length, hitsAtOnce);
  const [titles] = useState(() => new Map<string, Promise<string>>());
  const found = scan.data?.flatMap((page) => page.messages) ?? [];
  return (
    <Result of={scan}>
      {(pages) => (
        <>
          {found.length === 0 && <p class="card empty">{scan.more ? "No messages found so far." : "No messages found."}</p>}
          <ul class="card rows" aria-label="Found messages">
            {found.map((m) => (
              <li key={m.message_id}>
                <div>
                  <p class="byline">
                    {show ? m.from && <UserLink user={m.from} /> : <ConversationLink id={m.conversation} titles={titles} />}
                    <span class="soft">{date(m.imported ?? m.at)}</span>
                    {m.thread && <span class="tag">Reply in a thread</span>}
                  </p>
                  <MessageText message={m} votes={m.poll ?? { voters: 0 }} />
                </div>
                {show ? (
                  <button onClick={() => show(m.seq)}>In context</button>
                ) : (
                  <a class="button" href={link("conversations", { id: m.conversation, around: m.seq })}>
                    In context
                  </a>
                )}
              </li>
            ))}
          </ul>
          {pages.some((page) => page.encrypted) && <p class="soft">Encrypted messages were not searched.</p>}
          {pages.some((page) => page.archived) && <p class="soft">Archived messages were not searched.</p>}
          {pages.some((page) => page.unavailable) && <p class="notice">Some messages were not searched, because a shard did not answer.</p>}
          <p class="soft" aria-live="polite">
            {scan.busy ? "Searching…" : scan.more && "Not all messages have been searched yet."}
          </p>
          <MoreButton of={scan} label="Search further" />
        </>
      )}
    </Result>
  );
}
