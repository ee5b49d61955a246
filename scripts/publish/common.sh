# shellcheck shell=bash
# Sourced by the scripts beside it. Each takes the tag, publishes files from $DIST (default dist), and skips what is already
# published, so that it can run again after a failure. Sets $tag, $version, $dist, $channel and the temporary directory $work.
set -euo pipefail

fail() {
	echo "$0: $*" >&2
	exit 1
}

# require VARIABLE... fails for a secret that is not set.
require() {
	local name
	for name; do [ -n "${!name-}" ] || fail "$name is not set; see docs/internals/releasing.md"; done
}

already_published() {
	echo "$1 is already published"
	exit 0
}

[[ $# -eq 1 && $1 =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$ ]] || fail "the argument must be a tag such as v1.2.0"
tag=$1 version=${1#v}
dist=$(realpath "${DIST:-$(dirname "$0")/../../dist}")
cd "$(dirname "$0")/../.."
(cd "$dist" && sha256sum --check --quiet checksums.txt) || fail "the files in $dist do not match checksums.txt"
grep -qF "_$version.tar.gz" "$dist/checksums.txt" || fail "$dist does not hold version $version"

# Only the highest release is "latest": neither a prerelease, nor a fix for an earlier series.
# shellcheck disable=SC2034
if [[ $version == *-* ]]; then
	channel=next
elif [ "$({ git tag --list 'v*' && echo "$tag"; } | grep -Ex 'v[0-9.]+' | sort -V | tail -n1)" = "$tag" ]; then
	channel=latest
else
	channel=previous
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
