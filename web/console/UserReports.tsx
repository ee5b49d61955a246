import { path } from "./api.ts";
import { MoreButton } from "./MoreButton.tsx";
import { ReportTable } from "./ReportTable.tsx";
import { Result } from "./Result.tsx";
import type { ReportPage } from "./types.ts";
import { useScan } from "./use-scan.ts";

/** The reports about a user's messages, newest first. */
export function UserReports({ name }: { name: string }) {
  const scan = useScan<ReportPage>(path`/users/${name}/reports?limit=10`, (page) => page.reports.length);
  const empty = scan.more ? "No recent reports about them." : "No reports about them.";
  return (
    <>
      <Result of={scan}>{(pages) => <ReportTable reports={pages.flatMap((page) => page.reports)} empty={empty} about={name} />}</Result>
      <MoreButton of={scan} label="Older reports" />
    </>
  );
}
