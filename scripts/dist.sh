#!/usr/bin/env bash
# Builds the release files into dist/: an archive for each platform, Debian packages,
# the SDKs, the Helm chart and their checksums. The version is $VERSION, else the
# commit's tag, else the number in internal/base/release, such as 0.3.0-dev.COMMIT_TIME.gCOMMIT.
# $PLATFORMS narrows the list, and SBOM=1 adds a bill of materials. PREVIEWS=optional leaves out a phone SDK that does not build.
set -euo pipefail
cd "$(dirname "$0")/.."

go=${GO:-go}
export CGO_ENABLED=0
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
if [ -z "${VERSION:-}" ]; then
	VERSION=$(git describe --tags --exact-match --match 'v[0-9]*' 2>/dev/null ||
		sed -n 's/^const Number = "\(.*\)"$/\1/p' internal/base/release/version.go)
	[[ $VERSION != *-dev ]] || VERSION+=.$(TZ=UTC git log -1 --format=%cd.g%h --date=format-local:%Y%m%d%H%M%S)
	git diff --quiet HEAD || VERSION+=+dirty
fi
export VERSION=${VERSION#v}

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
rm -rf dist
mkdir -p dist "$stage/files/completions"

cp LICENSE README.md deploy/parley.yaml deploy/systemd/parley.service "$stage/files"
$go build -trimpath -ldflags "-s -w" -o "$stage/parley" ./cmd/parley
for shell in bash zsh fish; do
	"$stage/parley" completion $shell >"$stage/files/completions/parley.$shell"
done

for platform in ${PLATFORMS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
	os=${platform%/*} arch=${platform#*/}
	name=parley_${VERSION}_${os}_$arch
	cp -r "$stage/files" "$stage/$name"
	GOOS=$os GOARCH=$arch $go build -trimpath -ldflags "-s -w -X main.buildVersion=v$VERSION" -o "$stage/$name/parley" ./cmd/parley
	scripts/notices.sh "$stage/$name/parley" >"$stage/$name/THIRD_PARTY_NOTICES"
	tar --create --directory "$stage" --sort=name --owner=0 --group=0 --numeric-owner --mode=go=rX \
		--mtime="@$SOURCE_DATE_EPOCH" "$name" | gzip -n >"dist/$name.tar.gz"
	if [ "$os" = linux ]; then
		ARCH=$arch FILES=$stage/$name $go tool -modfile=tools/nfpm/go.mod nfpm package \
			--config deploy/debian/nfpm.yaml --target "dist/parley_${VERSION}_$arch.deb" >/dev/null
	fi
done

preview() {
	"$@" && return
	[ "${PREVIEWS-}" = optional ] || exit 1
	echo "warning: $* failed; continuing without that preview SDK" >&2
}

scripts/npm-pack.sh js react server/node
scripts/python-pack.sh
preview make --no-print-directory --silent clients/react-native/node_modules/.package-lock.json
preview scripts/npm-pack.sh react-native
preview scripts/kotlin-pack.sh
preview scripts/swift-pack.sh
scripts/chart-pack.sh
if [ -n "${SBOM-}" ]; then
	servers=("$stage"/parley_*_linux_*/parley)
	scripts/sbom.sh "$VERSION" "${servers[0]}" >"dist/parley_$VERSION.spdx.json"
fi
(cd dist && sha256sum -- * >"$stage/checksums.txt")
mv "$stage/checksums.txt" dist/
ls dist
