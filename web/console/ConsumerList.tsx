import { ApiError } from "./api.ts";
import { bytes, duration, number } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Result } from "./Result.tsx";
import { Table } from "./Table.tsx";
import type { ConsumerList as Consumers, EventConsumer } from "./types.ts";
import { useLoad } from "./use-load.ts";

function state({ suspended, error }: EventConsumer) {
  if (!suspended && !error) return <span class="tag good">Running</span>;
  return (
    <>
      <span class="tag bad">{suspended ? "Suspended" : "Failing"}</span>
      {error && <p class="text soft">{error}</p>}
    </>
  );
}

export function ConsumerList() {
  const list = useLoad<Consumers>("/events/consumers", 2000);
  return (
    <>
      <Heading title="Event consumers" />
      {list.error instanceof ApiError && list.error.code === "unsupported" ? (
        <p class="card empty">
          Events are off. Start the server with a webhook, Kafka or <code>--events</code>.
        </p>
      ) : (
        <Result of={list}>
          {({ consumers }) => (
            <>
              <p class="soft">Lag is the age of the oldest event that a consumer has not processed. Counts start with the server.</p>
              <Table
                label="Event consumers"
                rows={consumers}
                empty="No consumers, such as webhooks or Kafka, are configured."
                columns={{
                  Consumer: (c) => <bdi class="strong">{c.name}</bdi>,
                  Lag: (c) => <span class="whole">{duration(c.lag_seconds)}</span>,
                  Backlog: (c) => <span class="whole">{bytes(c.backlog_bytes)}</span>,
                  Delivered: (c) => number(c.published),
                  Failures: (c) => number(c.failures),
                  Gaps: (c) => number(c.gaps),
                  State: state,
                }}
              />
            </>
          )}
        </Result>
      )}
    </>
  );
}
