#!/usr/bin/env bash
# Packs the Swift package into DIRECTORY (default dist) as parley-swift_$VERSION.tar.gz. It needs no Swift,
# but clients/js must be built.
set -euo pipefail
out=$(realpath -m "${1:-$(dirname "$0")/../dist}")
cd "$(dirname "$0")/.."
version=${VERSION:-$(sed -n 's/^const Number = "\(.*\)"$/\1/p' internal/base/release/version.go)}

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
package=$stage/parley-swift
mkdir -p "$out" "$package"
cp -r clients/swift/{Package.swift,README.md,Sources} LICENSE clients/js/dist/THIRD_PARTY_NOTICES "$package"
clients/swift/resources.sh "$package"
# The tests need the checkout.
sed -i '/^ *\/\/ Tests$/,/^ *\/\/ End of tests$/d' "$package/Package.swift"
tar --create --directory "$stage" --sort=name --owner=0 --group=0 --numeric-owner --mode=go=rX \
	--mtime="@${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}" parley-swift | gzip -n >"$out/parley-swift_$version.tar.gz"
