import type { Conversation, Draft, Message } from "@parleychat/client";
import { fewEmoji } from "../base/format.ts";
import type { Live } from "../state/live.ts";
import { Quote } from "../text/Quote.tsx";
import { Body } from "./Body.tsx";
import { PendingRow } from "./PendingRow.tsx";
import { UploadProgress } from "./UploadProgress.tsx";
import { useDraftActions } from "./use-draft-actions.ts";
import { refusalText } from "./draft-status.ts";
import { quotedBy } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";

interface Props {
  live: Live;
  conversation: Conversation;
  draft: Draft;
  answered: Message | null | undefined; // what it answers
  first: boolean;
  last: boolean;
}

/** DraftBubble is a message on its way: a clock while it waits, and what to do when it was refused. */
export function DraftBubble({ live, conversation, draft: d, answered, first, last }: Props) {
  const quoted = quotedBy(d, useThreadRoot(conversation.id));
  const emoji = d.kind === "text" && !quoted && !d.forwarded && !d.markdown && fewEmoji(d.text ?? "") > 0;
  const failed = d.status === "failed";
  const actions = useDraftActions(live, conversation, d, answered);
  return (
    <PendingRow
      draft={d}
      conversation={conversation}
      actions={actions}
      first={first}
      last={last}
      className={emoji ? "emoji" : ""}
      failure={failed && refusalText(d, conversation)}
      content={(time) => (
        <>
          {quoted && <Quote message={answered} live={live} />}
          {d.upload ? (
            <UploadProgress draft={d} upload={d.upload} cancel={actions.discard!} />
          ) : (
            <Body message={d} conversation={conversation} actions={actions} live={live} time={time} />
          )}
        </>
      )}
    />
  );
}
