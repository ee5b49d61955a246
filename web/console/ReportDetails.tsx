import { useState } from "preact/hooks";
import { path } from "./api.ts";
import { Attachments } from "./Attachments.tsx";
import { Author } from "./Author.tsx";
import { attachments, date, titleOf } from "./format.ts";
import { History } from "./History.tsx";
import { MessageText } from "./MessageText.tsx";
import { OnHold } from "./on-hold.ts";
import { ReportedAttachments } from "./ReportedAttachments.tsx";
import { link } from "./route.ts";
import type { Bans, Conversation, Report } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

export function ReportDetails({ report }: { report: Report }) {
  const { conversation: id, messages, copies = [] } = report;
  const conversation = useLoad<Conversation>(path`/conversations/${id}`).data; // without its scope, the link has no title
  const bans = useLoad<Bans>(path`/conversations/${id}/bans`);
  const [banned, setBanned] = useState(0); // a ban can delete messages
  const [around, setAround] = useState(messages[0]);
  const authors = [...new Set(copies.map((copy) => copy.from).filter(Boolean))];
  return (
    <div class="columns">
      <div>
        <h2>Details</h2>
        <dl class="card">
          <dt>Reason</dt>
          <dd class="text" dir="auto">
            {report.reason || "None given"}
          </dd>
          <dt>Reported by</dt>
          <dd>
            <UserLink user={report.by} />
          </dd>
          <dt>Time</dt>
          <dd>{date(report.at)}</dd>
          <dt>Conversation</dt>
          <dd>
            <a href={link("conversations", { id })}>
              <bdi>{conversation ? titleOf(conversation) : "Open it"}</bdi>
            </a>
          </dd>
        </dl>
        <h2>Messages as reported</h2>
        <ul class="card rows copies">
          {[...new Set(messages)].map((seq) => {
            const copy = copies.find((c) => c.seq === seq);
            return (
              <li key={seq}>
                {!copy ? (
                  <p class="soft">The report has no copy of message {seq}.</p>
                ) : (
                  <div>
                    <p class="byline">
                      <UserLink user={copy.from} />
                      {copy.quoted && <span class="tag warn">Quoted by the reporter, not verified</span>}
                      {copy.title && <span class="tag">Title of the conversation</span>}
                    </p>
                    <MessageText message={copy} />
                    {copy.media ? (
                      <Attachments conversation={id} message={copy} blurred />
                    ) : (
                      attachments[copy.kind] && <ReportedAttachments conversation={id} seq={seq} />
                    )}
                    {copy.earlier?.map((version, i) => (
                      <div key={i}>
                        <p class="byline">
                          <span class="tag warn">Before an edit</span>
                        </p>
                        <MessageText message={{ ...version, seq, from: copy.from, kind: copy.kind }} />
                      </div>
                    ))}
                  </div>
                )}
                {messages.length > 1 && (
                  <button onClick={() => setAround(seq)}>
                    Show<span class="hidden-text"> message {seq}</span>
                  </button>
                )}
              </li>
            );
          })}
        </ul>
        {authors.length > 0 && (
          <>
            <h2>{authors.length > 1 ? "Authors" : "Author"}</h2>
            <ul class="card rows">
              {authors.map((name) => (
                <Author
                  key={name}
                  name={name}
                  conversation={conversation?.kind === "direct" ? undefined : id}
                  bans={bans}
                  onBanned={() => setBanned(banned + 1)}
                />
              ))}
            </ul>
          </>
        )}
      </div>
      <div>
        <h2>In context</h2>
        <OnHold.Provider value={!!conversation?.controls?.hold}>
          <History key={`${around} ${banned}`} conversation={id} around={around} reported={messages} />
        </OnHold.Provider>
      </div>
    </div>
  );
}
