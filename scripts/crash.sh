#!/usr/bin/env bash
# Runs the crash suite: N (200) kills, plus simulated power cuts and disk errors.
# Writes the output, with commit and hardware, to bin/results/crash-N.txt.
set -euo pipefail
cd "$(dirname "$0")/.."
n=${1:-200}
out=bin/results/crash-$n.txt
mkdir -p bin/results

say() { printf '%s\n' "$@"; }
suite() { # NAME, then what to run
	local begun=$SECONDS
	say "" "## $1" "$ ${*:2}"
	local failed=0
	env "${@:2}" >"$out.said" 2>&1 || failed=1
	grep -v '^ *=== \|^PASS$\|^ *--- PASS: [^ ]*/' "$out.said" || true
	rm "$out.said"
	say "$((SECONDS - begun)) s"
	[ $failed -eq 0 ] || { say "FAILED"; exit 1; }
}

several() {
	suite "SIGKILL under load, on the real disk" \
		PARLEY_KILLS="$n" go test ./internal/test/crashtest -count=1 -timeout 2h -v -run TestKill
	suite "power cuts at random operations, on a simulated disk that keeps 0 to 90 % of unsynced data" \
		PARLEY_SEEDS=$((5 * n)) go test ./internal/test/sim -count=1 -timeout 2h -v -run TestPowerCuts
	suite "the WAL and a log that loses its tail give the same state" \
		PARLEY_SEEDS="$n" go test ./internal/test/sim -count=1 -timeout 2h -v -run TestTruncating
	suite "power cuts, engine only" \
		PARLEY_SEEDS=$((5 * n)) go test ./engine -count=1 -timeout 2h -v -run TestCrash
	suite "power cuts, WAL only" \
		PARLEY_SEEDS=$((5 * n)) go test ./wal -count=1 -timeout 2h -v -run TestPowerCut
	suite "the Nth write or sync fails with EIO, checked by tracing system calls" \
		PARLEY_FAULTS=50 PARLEY_FAULT_STEP=1 go test ./internal/test/crashtest -count=1 -timeout 2h -v -run TestFailedWrites
}

{
	say "make crash N=$n"
	say "$(date -u +%Y-%m-%dT%H:%MZ), commit $(git describe --always --dirty --exclude='*')"
	say "$(nproc) cores, $(awk '/MemTotal/ {printf "%.0f GiB", $2/1048576}' /proc/meminfo), Linux $(uname -r), $(df --output=fstype . | tail -1)"
	several
} | tee "$out.new"
mv "$out.new" "$out"
say "written to $out"
