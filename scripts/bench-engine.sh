#!/usr/bin/env bash
# Runs the storage engine benchmarks and writes bin/results/engine-*.
#   ONLY=NAME    run one benchmark
#   DURATION=2s  shorten each run
#   DATA=DIR     keep the prepared conversations; ON_DISK is their number
#   OUT=DIR      write there
set -euo pipefail
cd "$(dirname "$0")/.."

out=${OUT:-bin/results}
duration=${DURATION:-30s}
pairs=${PAIRS:-3}
on_disk=${ON_DISK:-50000000}
data=${DATA:-}
if [ -z "$data" ]; then
	data=$(mktemp -d)
	trap 'rm -rf "$data"' EXIT
fi
go build -buildvcs=true -o bin/parley ./cmd/parley
mkdir -p "$out"

run() {
	local name=$1
	shift
	if [ -n "${ONLY:-}" ] && [ "$ONLY" != "$name" ]; then
		return
	fi
	bin/parley bench engine "$@" --json "$out/engine-$name.json" | tee "$out/engine-$name.txt"
	echo
}

load=(--duration "$duration")

# How fast, where, and beside what.
run log "${load[@]}" --semantics log --compress=false --pairs "$pairs" --svg "$out/engine-log.svg" \
	--baseline pebble-sync-1,pebble-sync-64,pebble-sync-4096,pebble-batch,pebble-kv,bbolt,sqlite,raw
run log-zstd "${load[@]}" --semantics log --pairs "$pairs"
run hot "${load[@]}" --pairs "$pairs"
run uniform "${load[@]}" --locality uniform --pairs "$pairs"
run human "${load[@]}" --locality human --on-disk "$on_disk" --data "$data"
run one "${load[@]}" --one-conversation
run long --duration "${LONG:-10m}"
run price "${load[@]}" --price --pairs "$pairs"

# How soon.
run rate-full-256 "${load[@]}" --rate 700000
run rate-log-256 "${load[@]}" --semantics log --rate 700000
run rate-full-64 "${load[@]}" --rate 700000 --batch 64
run callers-1 "${load[@]}" --semantics log --callers 1
run callers-64 "${load[@]}" --semantics log --callers 64
run callers-4096 "${load[@]}" --semantics log --callers 4096

# What is read, what comes back, and what lies on the disk.
run reads --reads
run recovery --recovery --conversations 1000000
run recovery-log --recovery --semantics log --conversations 1000000
run recovery-cold --recovery --on-disk 2000000
run cold "${load[@]}" --cold-loads 25000 --on-disk "$on_disk" --data "$data" --pairs "$pairs"
