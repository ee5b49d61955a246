#!/usr/bin/env bash
# Checks the TypeScript and JavaScript files added after the first release with Prettier and ESLint.
# Older files are never reported, even if edited or renamed.
#
#   scripts/lint-js.sh [PATH...]             only the new files below these paths (default: all)
#   scripts/lint-js.sh --format [PATH...]    formats them with Prettier instead
set -euo pipefail
cd "$(dirname "$0")/.."
export PATH=$PWD/tools/js/node_modules/.bin:$PWD/bin/node/node_modules/.bin:$PATH
. scripts/released.sh

format=false
if [ "${1-}" = --format ]; then
	format=true
	shift
fi

sources=('*.ts' '*.tsx' '*.js' '*.jsx' '*.mjs' ':!*/dist/*' ':!*/testdata/*' ':!*.gen.ts')

# added [COMMIT] prints the files of a commit, or else of the working tree, that git cannot trace to the first release.
added() {
	git -c core.quotePath=false diff --name-only --find-renames -l0 --diff-filter=A "$released" "$@" -- "${sources[@]}"
}

# traced COMMIT prints the current names of the files that git traces to the first release by way of a later one.
# Edits add up, so a file that was renamed twice may be too different for a direct comparison.
traced() {
	git -c core.quotePath=false diff --name-status --find-renames -l0 --diff-filter=MR "$1" -- "${sources[@]}" |
		awk -F '\t' 'FILENAME != "-" {added[$0]; next} !($2 in added) {print $NF}' <(added "$1") -
}

new=$(added && git -c core.quotePath=false ls-files --others --exclude-standard -- "${sources[@]}")
old=$(for release in $releases; do traced "$(commit_of "$release")"; done)
chosen=$(git -c core.quotePath=false ls-files --cached --others --exclude-standard -- "$@")
files=$(comm -23 <(sort -u <<<"$new") <(sort -u <<<"$old") | comm -12 - <(sort -u <<<"$chosen"))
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
