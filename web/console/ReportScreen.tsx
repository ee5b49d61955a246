import { ActionButton } from "./ActionButton.tsx";
import { query } from "./api.ts";
import { closeReport, reopenReport } from "./changes.tsx";
import { Heading } from "./Heading.tsx";
import { ReportDetails } from "./ReportDetails.tsx";
import { Result } from "./Result.tsx";
import { go, link } from "./route.ts";
import type { Reports } from "./types.ts";
import { useLoad } from "./use-load.ts";

export function ReportScreen({ seq }: { seq: number }) {
  const page = useLoad<Reports>(`/reports${query({ after: seq - 1, limit: 1 })}`);
  const report = page.data?.reports[0];
  return (
    <>
      <Heading title={`Report ${seq}`}>
        {report &&
          (report.closed ? (
            <>
              <span class="tag">Closed</span>
              <ActionButton action={reopenReport(seq)} after={page.reload} />
            </>
          ) : (
            <ActionButton primary action={closeReport(seq)} after={() => go(link("reports"))} />
          ))}
      </Heading>
      <Result of={page}>{() => (report ? <ReportDetails report={report} /> : <p class="card empty">There is no such report.</p>)}</Result>
    </>
  );
}
