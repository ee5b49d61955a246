import { useState } from "preact/hooks";
import { ApiError, query } from "./api.ts";
import { describeItem, describeOperation } from "./audit-words.ts";
import { ConversationLink } from "./ConversationLink.tsx";
import { Filters } from "./Filters.tsx";
import { Heading } from "./Heading.tsx";
import { Pager } from "./Pager.tsx";
import { PersonField } from "./PersonField.tsx";
import { Result } from "./Result.tsx";
import { Table } from "./Table.tsx";
import type { AuditPage } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

const namedMax = 10;

const times = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

/** Converts a field's local time to RFC 3339. Any other text is left for the server to refuse. */
const instant = (local?: string): string | undefined => local && (new Date(local).toJSON() ?? local);

export function AuditList({ params }: { params: URLSearchParams }) {
  const { key, moderator, reads, user, conversation, since, until, cursor } = Object.fromEntries(params);
  const changes = reads ? "" : "true";
  const list = useLoad<AuditPage>(
    `/audit${query({ key, moderator, changes, user, conversation, since: instant(since), until: instant(until), cursor, limit: 50 })}`,
  );
  const [titles] = useState(() => new Map<string, Promise<string>>());
  const time = (label: string, name: string) => (
    <label class="wide">
      {label}
      <input name={name} type="datetime-local" defaultValue={params.get(name) ?? ""} />
    </label>
  );
  if (list.error instanceof ApiError && list.error.code === "unsupported")
    return (
      <>
        <Heading title="Audit log" />
        <p class="card empty">
          The audit log is off. Start the server with <code>--audit</code> to record what moderators and API keys do.
        </p>
      </>
    );
  return (
    <>
      <Heading title="Audit log" />
      <Filters screen="audit">
        <PersonField label="Moderator" name="moderator" initial={moderator ?? ""} />
        <PersonField label="User" name="user" initial={user ?? ""} />
        <label>
          API key
          <input name="key" defaultValue={key ?? ""} autocapitalize="off" />
        </label>
        {time("Since", "since")}
        {time("Until", "until")}
        {conversation && (
          <label class="check">
            <input type="checkbox" name="conversation" value={conversation} defaultChecked />
            Only <ConversationLink id={conversation} titles={titles} />
          </label>
        )}
        <label class="check">
          <input type="checkbox" name="reads" defaultChecked={Boolean(reads)} />
          Include reads
        </label>
        <button>Filter</button>
      </Filters>
      <Result of={list}>
        {(page) => (
          <>
            <Table
              label="Audit records"
              rows={page.records}
              empty={page.cursor ? "No records match on this page. The next may have some." : "No records match."}
              columns={{
                Time: (r) => times.format(new Date(r.at)),
                By: (r) =>
                  r.moderator !== undefined ? (
                    <UserLink user={r.moderator} />
                  ) : (
                    <span title={r.key_id}>
                      <bdi>{r.key_name || r.key_id}</bdi> <span class="tag">API key</span>
                    </span>
                  ),
                Action: (r) => <span title={r.operation}>{describeOperation(r.operation)}</span>,
                Targets: (r) => (
                  <p class="byline">
                    {r.conversation && <ConversationLink key={r.conversation} id={r.conversation} titles={titles} />}
                    {r.users?.slice(0, namedMax).map((name, i) => (
                      <UserLink key={i} user={name} />
                    ))}
                    {r.users && r.users.length > namedMax && <span>and {r.users.length - namedMax} more</span>}
                    {r.returned && !r.conversation && (
                      <span>{r.returned.length === 1 ? "1 conversation" : `${r.returned.length} conversations`}</span>
                    )}
                    {r.item && <bdi title={r.item}>{describeItem(r.item)}</bdi>}
                  </p>
                ),
                Address: (r) => <span class="whole">{r.address || "–"}</span>,
                Result: (r) =>
                  r.status ? (
                    <span class={r.status < 400 ? "tag good" : "tag bad"}>{r.status < 400 ? "Done" : `Error ${r.status}`}</span>
                  ) : (
                    "–"
                  ),
              }}
            />
            <Pager screen="audit" params={params} next={page.cursor} />
          </>
        )}
      </Result>
    </>
  );
}
