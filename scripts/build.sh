#!/usr/bin/env bash
# Builds bin/parley, and shows the progress of a long build. The binary has symbols, but no information for a debugger.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
export GOGC=${GOGC:-400} # the compiler then needs less CPU time, and more memory

# progress TOTAL counts the package names that `go build -v` prints, and passes on everything else.
progress() {
	local line count=0 shown=$SECONDS
	while IFS= read -r line; do
		if [[ ! $line =~ ^[[:alnum:]][^[:space:]:]*$ ]]; then
			echo "$line" >&2
			continue
		fi
		count=$((count + 1))
		if ((SECONDS - shown >= 10)); then
			echo "  $count of $1: $line"
			shown=$SECONDS
		fi
	done
}

stale=$("$go" list -deps -f '{{if .Stale}}{{.ImportPath}}{{end}}' ./cmd/parley | wc -w)
if ((stale > 200)); then
	echo "Compiling $((stale)) packages. A first build takes a few minutes; later builds compile only what has changed."
elif ((stale > 1)); then
	echo "Compiling $((stale)) packages."
fi
"$go" build -v -ldflags=-w -o bin/parley ./cmd/parley 2>&1 | progress $((stale))
