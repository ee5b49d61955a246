import { path, query } from "./api.ts";
import { date } from "./format.ts";
import { MessageText } from "./MessageText.tsx";
import { MoreButton } from "./MoreButton.tsx";
import { Result } from "./Result.tsx";
import type { Message, MessageVersions } from "./types.ts";
import { useScan } from "./use-scan.ts";

/** The original and every edit of a message, oldest first. */
export function Versions({ conversation, message }: { conversation: string; message: Message }) {
  const { seq, kind, from } = message;
  const target = path`/conversations/${conversation}/messages/${seq}/versions` + query({ limit: 20 });
  const scan = useScan<MessageVersions>(target, (page) => page.versions.length);
  return (
    <Result of={scan}>
      {(pages) => (
        <div role="group" aria-label={`Versions of message ${seq}`}>
          {pages
            .flatMap((page) => page.versions)
            .map((version, i) => (
              <div key={i} class="quote">
                <p class="soft">
                  {i === 0 ? "Original" : `Edit ${i}`}
                  {version.by_backend && " by the backend"}, {date(version.at)}
                </p>
                <MessageText message={{ seq, kind, from, ...version }} />
              </div>
            ))}
          <MoreButton of={scan} label="Later versions" />
        </div>
      )}
    </Result>
  );
}
