#!/usr/bin/env bash
# Writes a software bill of materials in SPDX format to standard output: sbom.sh VERSION SERVER_BINARY.
# The Go modules come from the binary. The libraries in the web bundle, the MLS module and the SDKs come from their manifests.
set -euo pipefail
binary=$(realpath "$2")
cd "$(dirname "$0")/.."
scripts/tools.sh syft >&2

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
cp "$binary" "$stage/parley"
cp --parents {web,clients/{js,react,react-native}}/package-lock.json clients/mls/crate/Cargo.lock clients/kotlin/{,mls/,jvm/,android/}pom.xml "$stage"
cp scripts/python.txt "$stage/requirements.txt"
# shellcheck disable=SC2016
find "$stage" -name pom.xml -exec sed -i 's/${revision}/'"$1/" {} +
# Bundled npm packages are development dependencies, so the list also has the tools that build and test them.
export SYFT_JAVASCRIPT_INCLUDE_DEV_DEPENDENCIES=true SYFT_CHECK_FOR_APP_UPDATE=false
bin/syft scan "dir:$stage" --source-name parley --source-version "$1" --output spdx-json --quiet
