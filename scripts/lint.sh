#!/usr/bin/env bash
# Lints the files that linted.sh prints: Go with internal/test/stylecheck and golangci-lint, TypeScript and JavaScript
# with lint-js.sh.
#
#   scripts/lint.sh [PATH...]               only the new files below these paths (default: all)
#   scripts/lint.sh --go [PATH...]          only the Go files
#   scripts/lint.sh --go-style [PATH...]    only internal/test/stylecheck, which takes a second
#   LONG=1 scripts/lint.sh                  also lint the Go files for macOS
set -euo pipefail
cd "$(dirname "$0")/.."
root=$PWD
export PATH=$root/bin/node/node_modules/.bin:$PATH

only=
if [[ ${1-} == --go || ${1-} == --go-style ]]; then
	only=$1
	shift
fi

added=$(scripts/linted.sh "$@")

# with_modules reads file names, and prints each after the directory of the Go module that contains it.
with_modules() {
	local file dir
	while read -r file; do
		[ -n "$file" ] || continue
		dir=./$file
		until [ -f "$dir/go.mod" ]; do dir=${dir%/*}; done
		echo "${dir#./} $file"
	done
}

# lint_module MODULE FILE... analyses the packages of the files, whose paths are relative to
# the module, and reports on those files only: the patch marks every line of them as new.
lint_module() (
	cd "$1"
	# make vet runs go vet on every file of the main module, as built for Linux.
	disable=
	[ "$1/$GOOS" != ./linux ] || disable=--disable=govet
	shift
	tests=true
	[ "$GOOS" = linux ] || tests=false # the tests compile on Linux only
	for file in "$@"; do
		printf -- '--- /dev/null\n+++ b/%s\n@@ -0,0 +1 @@\n+\n' "$file"
	done >"$patch"
	# A package whose files are all for another system is left out.
	packages=$(dirname "${@/#/./}" | sort -u |
		xargs go list -e -f '{{if or .GoFiles .CgoFiles .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}')
	[ -z "$packages" ] || tr '\n' '\0' <<<"$packages" | xargs -0 "$golangci_lint" run --config "$root/.golangci.yml" \
		--new-from-patch "$patch" --whole-files $disable --tests=$tests --allow-parallel-runners --show-stats=false
)

# lint_go GOOS reads file names and lints them as built for that system.
lint_go() {
	local file module files status=0 all
	all=$(with_modules)
	for module in $(cut -d' ' -f1 <<<"$all" | sort -u); do
		files=()
		while read -r file; do files+=("${file#"$module"/}"); done < <(awk -v m="$module" '$1 == m {print $2}' <<<"$all")
		GOOS=$1 lint_module "$module" "${files[@]}" || status=1
	done
	return $status
}

status=0
if go_files=$(grep '\.go$' <<<"$added"); then
	export CGO_ENABLED=0
	xargs go run ./internal/test/stylecheck <<<"$go_files" || status=1
fi
[ "$only" != --go-style ] || exit $status
if [ -n "$go_files" ]; then
	scripts/tools.sh golangci-lint
	golangci_lint=$root/bin/golangci-lint
	export GOFLAGS="${GOFLAGS-} -trimpath" # so that checkouts share the build cache
	export GOMEMLIMIT=${GOMEMLIMIT:-4GiB}   # make test-all raises GOGC, and the analysis has a large heap
	patch=$(mktemp)
	trap 'rm -f "$patch"' EXIT
	lint_go linux <<<"$go_files" || status=1
	if [ -n "${LONG-}" ]; then
		darwin_files=$(grep '_darwin\(_test\)\?\.go$' <<<"$go_files" || true
			xargs grep -lE '^//go:build .*(!linux|[ (]darwin)|^//go:build darwin' <<<"$go_files" || true)
		GOARCH=arm64 lint_go darwin < <(sort -u <<<"$darwin_files") || status=1
	fi
fi
[ "$only" = --go ] || scripts/lint-js.sh "$@" || status=1
exit $status
