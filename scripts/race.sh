#!/usr/bin/env bash
# Runs a command whose tests start the server, with a server that has the race detector. Fails if any process reports a
# data race. The reports go to files, because tests kill their servers and do not read their logs.
#
#   scripts/race.sh go test ./internal/test/clustertest -run TestFaults
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
CGO_ENABLED=1 GOGC=400 "${GO:-go}" build -race -ldflags=-w -o "$work/parley" ./cmd/parley

status=0
PARLEY_TEST_BINARY=$work/parley GORACE="log_path=$work/report atexit_sleep_ms=0" "$@" || status=$?
if compgen -G "$work/report.*" >/dev/null; then
	cat "$work"/report.* >&2
	exit 1
fi
exit $status
