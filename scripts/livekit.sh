#!/usr/bin/env bash
# Builds the LiveKit media server as bin/livekit-server, unless it is there. A development server starts it for calls.
set -euo pipefail
cd "$(dirname "$0")/.."
version=v1.13.5 # also in compose.yaml. Later versions need forks of pion, which `go install` refuses, or a newer Go
[ ! -x bin/livekit-server ] || exit 0

echo "Building LiveKit $version for calls. That takes a few minutes, once."
mkdir -p bin
out=$(mktemp -d "$PWD/bin/livekit.XXXXXX")
trap 'rm -rf "$out"' EXIT
if ! CGO_ENABLED=0 GOBIN=$out "${GO:-go}" install "github.com/livekit/livekit-server/cmd/server@$version" 2>"$out/log"; then
	tail -n 20 "$out/log" >&2
	echo 'Cannot build LiveKit, so there are no calls. To try again, run: make livekit' >&2
	exit 1
fi
mv "$out/server" bin/livekit-server
echo "LiveKit is built: calls now work, also on a development server that is running."
