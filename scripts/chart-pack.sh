#!/usr/bin/env bash
# Packs the Helm chart into DIRECTORY (default dist) as parley-$VERSION.tgz. It needs no Helm, and its result is reproducible.
set -euo pipefail
out=$(realpath -m "${1:-$(dirname "$0")/../dist}")
cd "$(dirname "$0")/.."
version=${VERSION:-$(sed -n 's/^const Number = "\(.*\)"$/\1/p' internal/base/release/version.go)}

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
mkdir -p "$out"
cp -r --dereference deploy/helm "$stage/parley"
cp LICENSE "$stage/parley"
sed -Ei "s/^(version|appVersion): .*/\1: $version/" "$stage/parley/Chart.yaml"
(cd "$stage" && find parley -type f | LC_ALL=C sort) |
	tar --create --directory "$stage" --owner=0 --group=0 --numeric-owner --mode=go=rX \
		--mtime="@${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}" --files-from - | gzip -n >"$out/parley-$version.tgz"
