#!/usr/bin/env bash
# Copies the built core script and the MLS module into the package in DIRECTORY, by default this one.
set -euo pipefail
package=$(dirname "$0")
resources=${1:-$package}/Sources/Parley/Resources
mkdir -p "$resources"
for file in parley-core.js mls.wasm; do
	cmp -s "$package/../js/dist/$file" "$resources/$file" || cp "$package/../js/dist/$file" "$resources/"
done
