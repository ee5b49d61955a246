import { contentOf, date } from "./format.ts";
import { link } from "./route.ts";
import { Table } from "./Table.tsx";
import type { Report } from "./types.ts";
import { UserLink } from "./UserLink.tsx";

function excerpt({ copies = [] }: Report, about?: string) {
  const copy = copies.find(({ from }) => !about || from === about);
  if (!copy) return <span class="soft">No copy</span>;
  const { text, note } = contentOf(copy);
  return (
    <>
      <UserLink user={copy.from} /> {copy.earlier && <span class="tag warn">Edited</span>}
      <p class="excerpt" dir="auto">
        {text || note}
      </p>
    </>
  );
}

/** A list of reports. With `about`, it quotes that user's messages and has both open and closed reports. */
export function ReportTable({ reports, empty, about }: { reports: Report[]; empty: string; about?: string }) {
  return (
    <Table
      label="Reports"
      rows={reports}
      empty={empty}
      columns={{
        Report: (r) => (
          <a class="strong whole" href={link("reports", { id: r.seq })}>
            Report {r.seq}
          </a>
        ),
        ...(about && { Status: (r: Report) => (r.closed ? <span class="tag">Closed</span> : <span class="tag warn">Open</span>) }),
        Message: (r) => excerpt(r, about),
        Reason: (r) => (
          <p class="excerpt" dir="auto">
            {r.reason || "–"}
          </p>
        ),
        "Reported by": (r) => <UserLink user={r.by} />,
        Time: (r) => <span class="whole">{date(r.at)}</span>,
      }}
    />
  );
}
