#!/usr/bin/env bash
# Builds and packs @parleychat/client, @parleychat/react, @parleychat/react-native and @parleychat/server into dist/.
# Arguments choose some of them, by their directories below clients/.
set -euo pipefail
cd "$(dirname "$0")/.."
dist=$PWD/dist
mkdir -p dist
if [ $# -eq 0 ]; then
	rm -f dist/parleychat-*.tgz
	set -- js react react-native server/node
fi
for package; do
	(cd "clients/$package" && npm pack --silent --pack-destination "$dist" >/dev/null)
done
