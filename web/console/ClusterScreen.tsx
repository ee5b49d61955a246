import { number } from "./format.ts";
import { Heading } from "./Heading.tsx";
import { Result } from "./Result.tsx";
import { Table } from "./Table.tsx";
import type { ClusterStatus, ShardStatus } from "./types.ts";
import { useLoad } from "./use-load.ts";

function state({ problem, degraded, replicas }: ShardStatus) {
  if (problem)
    return (
      <>
        <span class="tag bad">Unavailable</span>
        <p class="text soft">{problem}</p>
      </>
    );
  if (!degraded && replicas.every((r) => r.reachable)) return <span class="tag good">Healthy</span>;
  return (
    <>
      <span class="tag warn">Degraded</span>
      {degraded && <p class="text soft">{degraded}</p>}
    </>
  );
}

function replicaState({ reachable, stuck, role, lag }: ShardStatus["replicas"][number]) {
  if (!reachable) return "unreachable";
  return stuck ? `${role}, stuck` : `${role}, lag ${number(lag)}`;
}

const replicasOf = ({ replicas }: ShardStatus) =>
  replicas.map((r) => (
    <p key={r.address}>
      {r.address} <span class="soft whole">{replicaState(r)}</span>
    </p>
  ));

const ids = (shards: ShardStatus[]) => shards.map((s) => s.id).join(", ") || "–";

export function ClusterScreen() {
  const cluster = useLoad<ClusterStatus>("/cluster", 5000);
  return (
    <>
      <Heading title="Cluster" />
      <Result of={cluster}>
        {({ standalone, release, nodes, shards }) =>
          standalone ? (
            <p class="card empty">This is a standalone server, release {release}. It has no other nodes.</p>
          ) : (
            <>
              <h2>Nodes</h2>
              <Table
                label="Nodes"
                rows={nodes}
                empty="No node answers."
                columns={{
                  Node: (n) => <span class="strong">{n.address}</span>,
                  State: (n) => (n.reachable ? <span class="tag good">Reachable</span> : <span class="tag bad">Unreachable</span>),
                  "Region and zone": (n) => [n.region, n.zone].filter(Boolean).join(", ") || "–",
                  Release: (n) => n.release ?? "–",
                  Shards: (n) => ids(shards.filter((s) => s.replicas.some((r) => r.address === n.address))),
                  Leads: (n) => ids(shards.filter((s) => s.leader === n.address && !s.problem)),
                }}
              />
              <h2>Shards</h2>
              <Table
                label="Shards"
                rows={shards}
                empty="No shards yet."
                columns={{
                  Shard: (s) => <span class="strong whole">Shard {s.id}</span>,
                  State: state,
                  Partitions: (s) => `${s.id}–${s.id + s.partitions - 1}`,
                  Term: (s) => number(s.term),
                  Replicas: replicasOf,
                }}
              />
              <p class="soft">Lag is the number of committed log entries that a replica has not applied.</p>
            </>
          )
        }
      </Result>
    </>
  );
}
