#!/usr/bin/env bash
# Checks the TypeScript and JavaScript files that linted.sh prints, with Prettier and ESLint.
#
#   scripts/lint-js.sh [PATH...]             only the new files below these paths (default: all)
#   scripts/lint-js.sh --format [PATH...]    formats them with Prettier instead
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/tools/js/node_modules/.bin:$PWD/bin/node/node_modules/.bin:$PATH

format=false
if [ "${1-}" = --format ]; then
	format=true
	shift
fi

files=$(scripts/linted.sh "$@" | sed -E '/\.(ts|tsx|js|jsx|mjs)$/!d; \#/dist/|\.gen\.ts$#d')
[ -n "$files" ] || exit 0

[ tools/js/node_modules/.package-lock.json -nt tools/js/package-lock.json ] || npm ci --prefix tools/js --loglevel error >/dev/null

# A result depends only on the file, the configuration and the tools' versions. The caches compare the first two,
# and npm ci deletes them when the versions change.
cache=tools/js/node_modules/.cache
prettier=(prettier --config tools/js/prettier.config.mjs --log-level warn --cache --cache-strategy content --cache-location "$cache/prettier")
eslint=(eslint --config tools/js/eslint.config.mjs --no-warn-ignored --max-warnings 0 --cache --cache-strategy content --cache-location "$cache/eslint")

if $format; then
	xargs "${prettier[@]}" --write <<<"$files"
	exit
fi
status=0
xargs "${prettier[@]}" --check <<<"$files" || { echo 'run: make fmt' >&2 && status=1; }
xargs "${eslint[@]}" <<<"$files" || status=1
exit $status
