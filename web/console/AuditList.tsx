import { ApiError, query } from "./api.ts";
import { Heading } from "./Heading.tsx";
import { Pager } from "./Pager.tsx";
import { Result } from "./Result.tsx";
import { go, link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { AuditRecord } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

const times = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

/** Converts a field's local time to RFC 3339. Any other text is left for the server to refuse. */
const instant = (local?: string): string | undefined => local && (new Date(local).toJSON() ?? local);

export function AuditList({ params }: { params: URLSearchParams }) {
  const { key, user, conversation, since, until, cursor } = Object.fromEntries(params);
  const list = useLoad<{ records: AuditRecord[]; cursor?: string }>(
    `/audit${query({ key, user, conversation, since: instant(since), until: instant(until), cursor, limit: 50 })}`,
  );
  const field = (label: string, name: string) => (
    <label>
      {label}
      <input name={name} defaultValue={params.get(name) ?? ""} autocapitalize="off" />
    </label>
  );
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
          The audit log is off. Start the server with <code>--audit</code> to record what API keys do.
        </p>
      </>
    );
  return (
    <>
      <Heading title="Audit log" />
      <form
        class="filters"
        role="search"
        onSubmit={(e) => {
          e.preventDefault();
          go(link("audit", Object.fromEntries([...new FormData(e.currentTarget)].map(([name, value]) => [name, String(value)]))));
        }}
      >
        {field("Key", "key")}
        {field("User", "user")}
        {field("Conversation", "conversation")}
        {time("Since", "since")}
        {time("Until", "until")}
        <button>Filter</button>
      </form>
      <Result of={list}>
        {(page) => (
          <>
            <Table
              label="Audit records"
              rows={page.records}
              empty={page.cursor ? "No records match on this page. The next may have some." : "No records match."}
              columns={{
                Time: (r) => times.format(new Date(r.at)),
                Key: (r) => (
                  <>
                    <bdi>{r.key_name}</bdi> <code class="soft">{r.key_id}</code>
                  </>
                ),
                Address: (r) => r.address || "–",
                Operation: (r) => <code>{r.operation}</code>,
                Targets: (r) => (
                  <p class="byline">
                    {r.conversation && (
                      <a href={link("conversations", { id: r.conversation })}>Conversation {r.conversation.slice(0, 8)}</a>
                    )}
                    {r.users?.map((name, i) => (
                      <UserLink key={i} name={name} />
                    ))}
                    {r.item && <bdi>{r.item}</bdi>}
                  </p>
                ),
                Status: (r) => (r.status ? <span class={r.status < 400 ? "tag good" : "tag bad"}>{r.status}</span> : "–"),
              }}
            />
            <Pager screen="audit" params={params} next={page.cursor} />
          </>
        )}
      </Result>
    </>
  );
}
