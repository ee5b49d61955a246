#!/usr/bin/env bash
# Builds and packs @parleychat/client, @parleychat/react, @parleychat/react-native and @parleychat/server into dist/.
set -euo pipefail
cd "$(dirname "$0")/.."
dist=$PWD/dist
mkdir -p dist
rm -f dist/parleychat-*.tgz
for package in js react react-native server/node; do
	(cd "clients/$package" && npm pack --silent --pack-destination "$dist" >/dev/null)
done
