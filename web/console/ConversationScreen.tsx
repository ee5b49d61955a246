import { useState } from "preact/hooks";
import { ActionButton } from "./ActionButton.tsx";
import { path, useApi } from "./api.ts";
import { deleteConversation } from "./changes.tsx";
import { FindInConversation } from "./FindInConversation.tsx";
import { kindOf, number, titleOf } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { History } from "./History.tsx";
import { Members } from "./Members.tsx";
import { OnHold } from "./on-hold.ts";
import { Result } from "./Result.tsx";
import { go, link } from "./route.ts";
import type { Conversation } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { ConversationControls } from "./ConversationControls.tsx";

export function ConversationScreen({ id, around }: { id: string; around?: number }) {
  const api = useApi();
  const conversation = useLoad<Conversation>(path`/conversations/${id}`);
  // A ban can change both columns, so each is read again after a change in the other.
  const [bans, setBans] = useState(0);
  const [memberChanges, setMemberChanges] = useState(0);
  const banned = () => {
    setBans(bans + 1);
    conversation.reload();
  };
  const membersChanged = () => {
    setMemberChanges(memberChanges + 1);
    conversation.reload();
  };
  const [place, setPlace] = useState({ around, round: 0 });
  const show = (seq: number) => setPlace((now) => ({ around: seq, round: now.round + 1 }));
  const held = !!conversation.data?.controls?.hold;
  const title = conversation.data ? titleOf(conversation.data) : "Conversation";
  return (
    <>
      <Heading title={title}>
        {conversation.data && !held && <ActionButton action={deleteConversation(id, title)} after={() => go(link("conversations"))} />}
      </Heading>
      <div class="columns">
        <div>
          <h2>Details</h2>
          <Result of={conversation}>
            {(c) => (
              <>
                <dl class="card">
                  <dt>Kind</dt>
                  <dd>
                    {kindOf(c)} {c.encrypted && <span class="tag">Encrypted</span>}
                  </dd>
                  {c.description && (
                    <>
                      <dt>Description</dt>
                      <dd class="text" dir="auto">
                        {c.description}
                      </dd>
                    </>
                  )}
                  {c.kind === "channel" && (
                    <>
                      <dt>Followers</dt>
                      <dd>{number(c.followers ?? 0)}</dd>
                    </>
                  )}
                  {api.allows("audit") && (
                    <>
                      <dt>Audit log</dt>
                      <dd>
                        <a href={link("audit", { conversation: c.id })}>Show the actions on it</a>
                      </dd>
                    </>
                  )}
                  <dt>ID</dt>
                  <dd>
                    <details>
                      <summary>Show</summary>
                      <code>{c.id}</code>
                    </details>
                  </dd>
                  {c.external_id && (
                    <>
                      <dt>External ID</dt>
                      <dd>
                        <code>{c.external_id}</code>
                      </dd>
                    </>
                  )}
                  {c.metadata && (
                    <>
                      <dt>Metadata</dt>
                      <dd>
                        <code>{JSON.stringify(c.metadata)}</code>
                      </dd>
                    </>
                  )}
                </dl>
                <ConversationControls conversation={c} onChanged={conversation.reload} />
                <Members key={bans} conversation={c} onChanged={membersChanged} />
              </>
            )}
          </Result>
        </div>
        <div>
          <h2>Messages</h2>
          {api.allows("read") && <FindInConversation id={id} show={show} />}
          <OnHold.Provider value={held}>
            <History
              key={`${memberChanges} ${place.round}`}
              conversation={id}
              around={place.around}
              sought={place.round > 0 ? place.around : undefined}
              onBanned={conversation.data?.kind === "channel" ? banned : undefined}
            />
          </OnHold.Provider>
        </div>
      </div>
    </>
  );
}
