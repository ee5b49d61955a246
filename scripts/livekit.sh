#!/usr/bin/env bash
# Builds the LiveKit media server unless the cache has it, and links it as bin/livekit-server.
# A development server starts it for calls.
set -euo pipefail
cd "$(dirname "$0")/.."
version=v1.13.5 # also in compose.yaml. Later versions need forks of pion, which `go install` refuses, or a newer Go
. scripts/cache.sh

build() {
	echo "Building LiveKit $version for calls. That takes a few minutes, once."
	mkdir "$dir"
	if ! CGO_ENABLED=0 GOBIN=$dir "${GO:-go}" install "github.com/livekit/livekit-server/cmd/server@$version" 2>"$dir/log"; then
		tail -n 20 "$dir/log" >&2
		echo 'Cannot build LiveKit, so there are no calls. To try again, run: make livekit' >&2
		exit 1
	fi
	echo "LiveKit is built: calls now work, also on a development server that is running."
}

cached livekit $version build
link livekit-server "$dir/server"
