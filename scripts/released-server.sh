#!/usr/bin/env bash
# Builds the parley command of a release into the cache that all clones share, unless it is there, and prints the path
# of a link to it in bin/released.
#
#   scripts/released-server.sh VERSION
set -euo pipefail
cd "$(dirname "$0")/.."
. scripts/released.sh
. scripts/cache.sh
commit=$(commit_of "${1-}")

build() {
	mkdir -p "$dir/source"
	git archive "$commit" | tar -xC "$dir/source"
	GOGC=400 CGO_ENABLED=0 go build -C "$dir/source" -trimpath -buildvcs=false -ldflags "-w -X main.buildVersion=v$1" \
		-o "$dir/parley" ./cmd/parley
	rm -rf "$dir/source"
}

cached "parley-$1" "${commit:0:12}" build "$1"
link "released/parley-$1" "$dir/parley"
echo "$PWD/bin/released/parley-$1"
