#!/usr/bin/env bash
# Prints the licences and notices of the third-party code in a server that was built from this tree: notices.sh BINARY.
# It fails if a Go module has no licence file.
set -euo pipefail
binary=$(realpath "${1:?usage: scripts/notices.sh BINARY}")
cd "$(dirname "$0")/.."
go=${GO:-go}
export LC_ALL=C
rule=================================================================================

# section TITLE DIRECTORY [FIND_OPTION...] includes subdirectories, where modules keep the licences of code that they copied.
section() {
	local file files
	files=$(find -H "$2" "${@:3}" -regextype posix-extended -type f ! -name '*.go' ! -name '*.sh' ! -path '*/testdata/*' \
		-iregex '.*/([^/]*[-_.])?(licen[cs]es?|copying|notices?|patents)([-_.][^/]*)?' -printf '%P\n' | sort)
	if ! grep -qiE '^[^/]*(licen[cs]e|copying)[^/]*$' <<<"$files"; then
		echo "$0: $1 has no licence file in $2" >&2
		exit 1
	fi
	printf '\n%s\n%s\n' "$rule" "$1"
	while read -r file; do
		printf '\n--- %s ---\n\n' "$file"
		cat "$2/$file"
	done <<<"$files"
}

echo "Third-party software in Parley: Go, Go modules, the crates of the MLS module, and the messenger's npm packages."
echo "The Go modules are unmodified. To get the source code of one, run: go mod download MODULE@VERSION"
section "The Go runtime and standard library" "$($go env GOROOT)" -maxdepth 1
$go version -m "$binary" | awk '$1 == "dep" {print $2}' | xargs "$go" list -m -f '{{.Path}} {{.Version}} {{.Dir}}' |
	while read -r module version directory; do
		section "$module $version (Go)" "$directory"
	done
printf '\n%s\n' "$rule"
cat web/dist/THIRD_PARTY_NOTICES.txt # it begins with clients/mls/crate/THIRD_PARTY_NOTICES
