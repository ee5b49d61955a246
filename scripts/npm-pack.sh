#!/usr/bin/env bash
# Builds and packs @parleychat/client, @parleychat/react and @parleychat/react-native into dist/.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p dist
rm -f dist/parleychat-*.tgz
for package in js react react-native; do
	(cd "clients/$package" && npm pack --silent --pack-destination ../../dist >/dev/null)
done
