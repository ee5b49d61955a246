import { query } from "./api.ts";
import { contentOf, date, number } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Pager } from "./Pager.tsx";
import { Result } from "./Result.tsx";
import { link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { Report, Reports } from "./types.ts";
import { useLoad } from "./use-load.ts";
import { UserLink } from "./UserLink.tsx";

const pageSize = 25;

function excerpt({ copies: [copy] = [] }: Report) {
  if (!copy) return <span class="soft">No copy</span>;
  const { text, note } = contentOf(copy);
  return (
    <>
      <UserLink user={copy.from} />
      <p class="excerpt" dir="auto">
        {text || note}
      </p>
    </>
  );
}

/** The open reports, oldest first, or the closed ones, newest first. */
export function ReportList({ params }: { params: URLSearchParams }) {
  const closed = params.get("status") === "closed";
  const list = useLoad<Reports>(
    `/reports${query({
      status: closed ? "closed" : "open",
      order: closed ? "newest" : "oldest",
      after: params.get("cursor") ?? "",
      limit: pageSize + 1,
    })}`,
    10_000,
  );
  return (
    <>
      <Heading title="Reports">
        <nav class="tabs" aria-label="Status">
          <a href={link("reports")} aria-current={closed ? undefined : "true"}>
            Open{list.data && ` (${number(list.data.open)})`}
          </a>
          <a href={link("reports", { status: "closed" })} aria-current={closed ? "true" : undefined}>
            Closed
          </a>
        </nav>
      </Heading>
      <Result of={list}>
        {({ reports }) => (
          <>
            <Table
              label="Reports"
              rows={reports.slice(0, pageSize)}
              empty={closed ? "No closed reports." : "No open reports."}
              columns={{
                Report: (r) => (
                  <a class="strong whole" href={link("reports", { id: r.seq })}>
                    Report {r.seq}
                  </a>
                ),
                Message: excerpt,
                Reason: (r) => (
                  <p class="excerpt" dir="auto">
                    {r.reason || "–"}
                  </p>
                ),
                "Reported by": (r) => <UserLink user={r.by} />,
                Time: (r) => <span class="whole">{date(r.at)}</span>,
              }}
            />
            <Pager screen="reports" params={params} next={reports.length > pageSize ? reports[pageSize - 1]!.seq : undefined} />
          </>
        )}
      </Result>
    </>
  );
}
