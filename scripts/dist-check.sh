#!/usr/bin/env bash
# Installs Parley outside the checkout in three ways and runs internal/test/deploytest against
# each: from the archive and the Debian package in dist/, and with `go install` of HEAD
# through a local git URL. The archive and the package must have the licence of every module in their binary,
# and the npm and Python packages the page for coding assistants.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go}
export CGO_ENABLED=0 # with -trimpath, the builds below share the build cache of make
arch=$($go env GOARCH)
module=$($go list -m)
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

(cd dist && sha256sum --check --quiet checksums.txt)
mkdir "$out/archive"
tar --extract --file dist/parley_*_linux_"$arch".tar.gz --directory "$out/archive" --strip-components 1
dpkg-deb --extract dist/parley_*_"$arch".deb "$out/deb"

# check_notices BINARY NOTICES
check_notices() {
	local title modules
	modules=$($go version -m "$1" | awk '$1 == "dep" {print $2, $3, "(Go)"}' | grep .)
	while read -r title; do
		grep -qxF "$title" "$2" || { echo "${2#"$out"/} lacks the section \"$title\"" >&2; exit 1; }
	done <<-END
		$modules
		The Go runtime and standard library
		Third-party software in mls.wasm
		preact (npm)
	END
	echo "${2#"$out"/}: the licences of all $(wc -l <<<"$modules") modules"
}
check_notices "$out/archive/parley" "$out/archive/THIRD_PARTY_NOTICES"
check_notices "$out/deb/usr/bin/parley" "$out/deb/usr/share/doc/parley/THIRD_PARTY_NOTICES"

docs/tools/package-page.sh "$out"
for tarball in dist/parleychat-*.tgz; do
	tar --extract --to-stdout --file "$tarball" package/AGENTS.md | cmp - "$out/AGENTS.md"
done
python3 -m zipfile --extract dist/parleychat_server-*.whl "$out/wheel"
cmp "$out/wheel/parley_server/AGENTS.md" "$out/AGENTS.md"

# Only this module comes from git. Its dependencies come from the module cache.
$go mod download
git clone --quiet --bare . "$out/parley.git"
(
	cd "$out"
	export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$out/parley.git.insteadOf" GIT_CONFIG_VALUE_0="https://$module"
	GOPRIVATE=$module GOBIN=$out/go $go install -trimpath "$module/cmd/parley@$(git -C parley.git rev-parse HEAD)"
)

for binary in "$out/archive/parley" "$out/deb/usr/bin/parley" "$out/go/parley"; do
	echo "${binary#"$out"/}: $("$binary" version)"
	PARLEY_TEST_BINARY=$binary $go test -trimpath -vet=off -count=1 ./internal/test/deploytest
done
