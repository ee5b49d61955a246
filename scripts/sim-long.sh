#!/usr/bin/env bash
# Runs the simulator with 20,000 seeds, or as many as the first argument says.
# Writes the output, with commit and hardware, to bin/results/sim-long.txt.
set -euo pipefail
cd "$(dirname "$0")/.."
seeds=${1:-20000}
out=bin/results/sim-long.txt
mkdir -p bin/results
bin=$(mktemp -d)
trap 'rm -rf "$bin"' EXIT
${GO:-go} test -c -vet=off -o "$bin/sim" ./internal/test/sim

say() { printf '%s\n' "$@"; }
{
	say "make sim-long"
	say "$(date -u +%Y-%m-%dT%H:%MZ), commit $(git describe --always --dirty --exclude='*')"
	say "$(nproc) cores, $(awk '/MemTotal/ {printf "%.0f GiB", $2/1048576}' /proc/meminfo), Linux $(uname -r)"
	say "" "$ PARLEY_SEEDS=$seeds go test ./internal/test/sim -run 'TestSimulator\$' -v -timeout 6h"
	begun=$EPOCHREALTIME
	TIMEFORMAT='%U %S'
	{
		time (cd internal/test/sim && PARLEY_SEEDS=$seeds GOGC=400 "$bin/sim" -test.run 'TestSimulator$' -test.v -test.timeout 6h)
	} 2>"$bin/cpu" | grep -v '^=== \|^PASS$'
	awk -v seeds="$seeds" -v cpu="$(awk 'END {print $1 + $2}' "$bin/cpu")" -v wall="$(awk "BEGIN {print $EPOCHREALTIME - $begun}")" 'BEGIN {
		printf "%d seeds in %.0f s (%.0f s of CPU): %d seeds per core-hour\n", seeds, wall, cpu, seeds * 3600 / cpu
	}'
} | tee "$out.new"
mv "$out.new" "$out"
say "written to $out"
