import { path, query } from "./api.ts";
import { Attachments } from "./Attachments.tsx";
import { Result } from "./Result.tsx";
import type { Messages } from "./types.ts";
import { useLoad } from "./use-load.ts";

/** A copy that release 0.4.0 or earlier made names no files, so they come from the message itself. An edit cannot change them. */
export function ReportedAttachments({ conversation, seq }: { conversation: string; seq: number }) {
  const page = useLoad<Messages>(path`/conversations/${conversation}/messages` + query({ before: seq + 1, limit: 1 }));
  return (
    <Result of={page}>
      {({ messages: [message] }) =>
        message?.seq === seq && !message.deleted ? (
          <Attachments conversation={conversation} message={message} blurred />
        ) : (
          <p class="soft">The attachments were deleted with the message.</p>
        )
      }
    </Result>
  );
}
