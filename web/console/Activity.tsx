import { useEffect, useRef, useState } from "preact/hooks";
import { Chart } from "./Chart.tsx";
import { Heading } from "./Heading.tsx";
import { sampleOf, type Sample } from "./rates.ts";
import { Result } from "./Result.tsx";
import type { ServerStats } from "./types.ts";
import { useLoad } from "./use-load.ts";

const interval = 2000;

/** The time that the charts cover, in milliseconds. It grows with the samples. */
const spans = [30_000, 60_000, 120_000] as const;

const charts = {
  connections: "Connections",
  requests: "Requests per second",
  writes: "Writes per second",
  overloaded: "Overload refusals per second",
} as const;

export function Activity() {
  const stats = useLoad<ServerStats>("/stats", interval);
  const [samples, setSamples] = useState<Sample[]>([]);
  const previous = useRef<ServerStats | undefined>(undefined);
  useEffect(() => {
    if (previous.current && stats.data) {
      const sample = sampleOf(previous.current, stats.data);
      setSamples((old) => [...old.filter(({ at }) => at > sample.at - spans[2] && at < sample.at), sample]);
    }
    previous.current = stats.data;
  }, [stats.data]);
  const covered = (samples.at(-1)?.at ?? 0) - (samples[0]?.at ?? 0);
  const span = spans.find((s) => s >= covered) ?? spans[2];
  return (
    <>
      <Heading title="Activity" />
      <Result of={stats}>
        {({ incomplete }) => (
          <>
            <p class="soft">All tenants, measured while this screen is open. Writes are messages, read marks and all other changes.</p>
            {incomplete && (
              <p class="notice" role="alert">
                Some shards do not answer, so the numbers are too low.
              </p>
            )}
            <div class="charts">
              {(Object.keys(charts) as (keyof typeof charts)[]).map((name) => (
                <Chart key={name} title={charts[name]} span={span} points={samples.map((s) => ({ at: s.at, value: s[name] }))} />
              ))}
            </div>
          </>
        )}
      </Result>
    </>
  );
}
