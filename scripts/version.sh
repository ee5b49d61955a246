#!/usr/bin/env bash
# Keeps the version numbers of the tree equal.
#
#   scripts/version.sh check TAG      fails unless every file has the tag's version
#   scripts/version.sh set VERSION    writes the version into every file
set -euo pipefail
cd "$(dirname "$0")/.."

# Each entry is FILE, a sed address, and an expression for the text before the version. A new package adds its manifest here.
places=(
	'internal/base/release/version.go||^const Number = "'
	'deploy/helm/Chart.yaml||^version: '
	'deploy/helm/Chart.yaml||^appVersion: '
	'clients/server/node/package.json|1,9|"version": "'
	'clients/server/python/pyproject.toml||^version = "'
)
for file in clients/{js,react,react-native}/package{,-lock}.json; do
	places+=("$file|1,9|\"version\": \"")
	! grep -q '"@parleychat/[a-z-]*": "^' "$file" || places+=("$file||\"@parleychat/[a-z-]+\": \"\\^?")
done

version=${2-}
version=${version#v}
number='(0|[1-9][0-9]*)'
if [[ $# -ne 2 || ! $1 =~ ^(check|set)$ || ! $version =~ ^$number\.$number\.$number(-[0-9A-Za-z]+(\.[0-9A-Za-z]+)*)?$ ]]; then
	echo "usage: $0 check|set VERSION, with a version such as v1.2.0 or v1.2.0-rc.1" >&2
	exit 2
fi

status=0
for place in "${places[@]}"; do
	IFS='|' read -r file lines before <<<"$place"
	[ "$1" = check ] || sed -Ei "${lines}s#($before)[^\"^]+#\1$version#" "$file"
	found=$(sed -En "${lines}s#.*$before([^\"^]+).*#\1#p" "$file" | sort -u | paste -sd' ')
	if [ "$found" != "$version" ]; then
		echo "$file has the version ${found:-(none)}, not $version; run: scripts/version.sh set $version" >&2
		status=1
	fi
done
exit $status
