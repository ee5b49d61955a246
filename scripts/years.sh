#!/usr/bin/env bash
# Writes three years of history (50,000,000 messages, or the first argument) with an archive
# on a local S3 server, then reads random pages. Writes years.* to OUT (bin/results).
set -euo pipefail
cd "$(dirname "$0")/.."

messages=${1:-50000000}
out=${OUT:-bin/results}
mkdir -p "$out"
scripts/tools.sh versitygw
go build -buildvcs=true -o bin/parley ./cmd/parley
dir=$(mktemp -d)
mkdir "$dir/s3" "$dir/s3/archive"
export AWS_ACCESS_KEY_ID=parley AWS_SECRET_ACCESS_KEY=parley-secret
port=$((20000 + RANDOM % 10000))
ROOT_ACCESS_KEY=$AWS_ACCESS_KEY_ID ROOT_SECRET_KEY=$AWS_SECRET_ACCESS_KEY \
	"$(command -v bin/versitygw versitygw | head -1)" --port "127.0.0.1:$port" --quiet posix "$dir/s3" &
server=$!
trap 'kill $server; wait $server || true; rm -rf "$dir"' EXIT
timeout 30 bash -c "until exec 3<>/dev/tcp/127.0.0.1/$port; do sleep 0.1; done" 2>/dev/null

TMPDIR=${TMPDIR:-/var/tmp} bin/parley bench years --messages "$messages" --conversations $((messages / 500)) \
	--archive "s3://archive/parley?endpoint=http://127.0.0.1:$port&style=path" \
	--json "$out/years.json" --svg "$out/years.svg" | tee "$out/years.txt"
