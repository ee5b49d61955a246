#!/usr/bin/env bash
# Copies the built core script and the MLS module's C sources into the package in DIRECTORY, by default this one.
set -euo pipefail
package=$(dirname "$0")
resources=${1:-$package}/Sources/Parley/Resources
mkdir -p "$resources"
cmp -s "$package/../js/dist/parley-core.js" "$resources/parley-core.js" || cp "$package/../js/dist/parley-core.js" "$resources/"
find "$resources" -type f ! -name parley-core.js -delete
"$package/../mls/build.sh" sources "${1:-$package}/Sources/CParleyMLS"
