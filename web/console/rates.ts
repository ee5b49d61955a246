import type { Counter, ServerStats } from "./types.ts";

export type Sample = { at: number; connections: number } & Record<Counter, number>;

/** Returns the rates per second between two readings. A shard that has restarted or has a new leader is left out. */
export function sampleOf(before: ServerStats, now: ServerStats): Sample {
  const at = Date.parse(now.at);
  const seconds = Math.max((at - Date.parse(before.at)) / 1000, 0.1);
  const rate = (counter: Counter) =>
    now.shards.reduce((sum, shard) => {
      const old = before.shards.find((s) => s.id === shard.id && s.since === shard.since);
      return old ? sum + Math.max(shard[counter] - old[counter], 0) / seconds : sum;
    }, 0);
  return { at, connections: now.connections, writes: rate("writes"), requests: rate("requests"), overloaded: rate("overloaded") };
}
