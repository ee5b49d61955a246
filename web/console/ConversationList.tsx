import { query } from "./api.ts";
import { ConversationFilters } from "./ConversationFilters.tsx";
import { date, kindOf, number, titleOf } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Pager } from "./Pager.tsx";
import { Result } from "./Result.tsx";
import { link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { ConversationList as Conversations } from "./types.ts";
import { useLoad } from "./use-load.ts";

/** A list names at most this many members of a conversation. */
const listedMembers = 100;

export function ConversationList({ params }: { params: URLSearchParams }) {
  const value = (name: string) => params.get(name) ?? "";
  const list = useLoad<Conversations>(
    `/conversations${query({
      kind: value("kind"),
      member: value("member"),
      metadata: value("metadata"),
      last_message_not_from: value("not_from"),
      external_id: value("external_id"),
      order: value("external_id") ? "" : "activity",
      cursor: value("cursor"),
      limit: 50,
    })}`,
  );
  return (
    <>
      <Heading title="Conversations" />
      <ConversationFilters params={params} />
      <Result of={list}>
        {({ conversations, cursor }) => (
          <>
            <Table
              label="Conversations"
              rows={conversations}
              empty={cursor ? "No match on this page. The next page continues the search." : "No conversations match."}
              columns={{
                Conversation: (c) => (
                  <a class="strong" href={link("conversations", { id: c.id })}>
                    <bdi>{titleOf(c)}</bdi>
                  </a>
                ),
                Kind: (c) => (
                  <>
                    {kindOf(c)} {c.controls?.frozen && <span class="tag warn">Frozen</span>}{" "}
                    {c.controls?.hold && <span class="tag warn">On hold</span>} {c.encrypted && <span class="tag">Encrypted</span>}
                  </>
                ),
                Members: (c) =>
                  number(c.members.filter((m) => !m.service).length + (c.followers ?? 0)) + (c.members.length === listedMembers ? "+" : ""),
                Messages: (c) => number(c.last),
                "Last message": (c) => <span class="whole">{date(c.active)}</span>,
              }}
            />
            <Pager screen="conversations" params={params} next={cursor} />
          </>
        )}
      </Result>
    </>
  );
}
