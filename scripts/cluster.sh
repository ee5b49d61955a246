#!/usr/bin/env bash
# Runs a development cluster on loopback, until Ctrl-C. It has NODES (3) nodes and SHARDS (1)
# shards.
#
#   scripts/cluster.sh [flags for parley serve]
#
# Node N serves clients and the messenger on port PORT + N - 1, and other nodes on
# CLUSTER_PORT + N - 1. A node that exits is not restarted, so you can kill one and watch
# the others take over.
set -euo pipefail

parley=${PARLEY:-bin/parley}
data=${DATA:-cluster-data}
port=${PORT:-8080}
cluster_port=${CLUSTER_PORT:-7080}
nodes=${NODES:-3}
peers=127.0.0.1:$cluster_port
for ((i = 1; i < nodes; i++)); do peers+=,127.0.0.1:$((cluster_port + i)); done

mkdir -p "$data/attachments"
attachments=$(cd "$data/attachments" && pwd)
pids=()
stop() {
	trap - INT TERM HUP
	kill "${pids[@]}" 2>/dev/null || true
	wait
	exit 0
}
trap stop INT TERM HUP

# Job control gives each node its own process group. Otherwise Ctrl-C would reach a node
# twice, and the second signal skips its graceful shutdown.
set -m
for ((i = 0; i < nodes; i++)); do
	name=node$((i + 1))
	"$parley" serve --dev --data "$data/$name" --media-store "$attachments" --peers "$peers" --shards "${SHARDS:-1}" \
		--listen "127.0.0.1:$((port + i))" --cluster-listen "127.0.0.1:$((cluster_port + i))" "$@" \
		</dev/null >/dev/null 2> >(
			trap '' INT
			while IFS= read -r line; do printf '%s %s\n' "$name" "$line"; done >&2
		) &
	pids+=($!)
	echo "$name (pid $!): http://127.0.0.1:$((port + i))"
done
set +m

status=0
for pid in "${pids[@]}"; do wait "$pid" || status=1; done
exit "$status"
