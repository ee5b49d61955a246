#!/usr/bin/env bash
# Builds and packs @parleychat/client and @parleychat/react into dist/.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p dist
rm -f dist/parleychat-*.tgz
for package in js react; do
	(cd "clients/$package" && npm pack --silent --pack-destination ../../dist >/dev/null)
done
