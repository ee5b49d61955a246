import { query } from "./api.ts";
import { number } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Pager } from "./Pager.tsx";
import { ReportTable } from "./ReportTable.tsx";
import { Result } from "./Result.tsx";
import { link } from "./route.ts";
import type { Reports } from "./types.ts";
import { useLoad } from "./use-load.ts";

const pageSize = 25;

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
            <ReportTable reports={reports.slice(0, pageSize)} empty={closed ? "No closed reports." : "No open reports."} />
            <Pager screen="reports" params={params} next={reports.length > pageSize ? reports[pageSize - 1]!.seq : undefined} />
          </>
        )}
      </Result>
    </>
  );
}
