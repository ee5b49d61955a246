#!/usr/bin/env bash
# Translates internal/mls/mls.wasm to C, and compiles it. Each step's result is kept in the user's cache directory by a
# hash of its inputs, so all checkouts and all hosts' tests share one compilation.
#
#   build.sh sources DIRECTORY         fills the directory with the C sources, for a package
#   build.sh library                   prints the path of the static library
#   build.sh link NAME FILE FLAG...    links the C file with that library, and prints the path of the result
#
# $MLS_CC is the compiler, by default cc. $MLS_OPTIMIZE is its level, by default -Og, which GCC compiles in half the time of -O1.
# `sources` is part of `make npm-packages`, so it must work with what macOS has: Bash 3.2, and no flock or sha256sum.
set -euo pipefail
set -o posix # a failure also ends a command substitution
here=$(cd "$(dirname "$0")" && pwd -P)
root=$here/../..
cache=${XDG_CACHE_HOME:-$HOME/.cache}/parley/mls
cc=${MLS_CC:-cc}
flags=(-std=gnu11 "${MLS_OPTIMIZE:--Og}" -fPIC -fvisibility=hidden)

# hash_of TEXT FILE... prints a hash of the text and the files' contents.
hash_of() {
	local sum=(sha256sum)
	command -v sha256sum >/dev/null || sum=(shasum -a 256)
	{ echo "$1" && cat "${@:2}"; } | "${sum[@]}" | cut -c1-32
}

# cached STEP HASH ARGUMENT... prints the directory that the function STEP has filled, now or earlier.
cached() {
	local result=$cache/$1-$2
	mkdir -p "$cache"
	[ -d "$result" ] || (
		! command -v flock >/dev/null || flock 9
		[ ! -d "$result" ] || exit 0
		rm -rf "$result.new"
		mkdir "$result.new"
		cd "$result.new"
		"$1" "${@:3}"
		mv "$result.new" "$result"
	) 9>"$result.lock" >&2
	[ -d "$result" ] || exit 1 # Bash 3.2 ignores the failure of a subshell
	touch "$result"
	echo "$result"
}

translate() {
	cp "$here"/package{,-lock}.json .
	npm ci --no-audit --no-fund --ignore-scripts --loglevel error >/dev/null
	node node_modules/wabt/bin/wasm2c "$root/internal/mls/mls.wasm" --module-name parleymls --num-outputs 16 --output parley_module.c
	rm -r node_modules package{,-lock}.json
}

compile() {
	echo "compiling the MLS module with $cc, once for all checkouts"
	printf '%s\0' "$generated"/*.c | xargs -0 -n1 -P "$(nproc)" "$cc" "${flags[@]}" -I"$here/src" -c
}

archive() {
	"$cc" "${flags[@]}" -Wall -Wextra -Werror -I"$here/src" -I"$generated" -c "$here"/src/*.c
	ar rcsD libparley_mls.a ./*.o "$1"/*.o
	rm ./*.o
}

link() {
	"$cc" "${flags[@]}" -Wall -Wextra -Werror -I"$here/src/include" -o "$@" -lm
}

library() {
	local objects directory
	[ "$cc" != cc ] || "$root/scripts/tools.sh" cc >&2
	objects=$(cached compile "$(hash_of "$generated $("$cc" --version) $("$cc" -dumpmachine) ${flags[*]}" "$here/src/wasm-rt.h")")
	directory=$(cached archive "$(hash_of "$objects" "$here"/src/*.c "$here"/src/include/*)" "$objects")
	echo "$directory/libparley_mls.a"
}

generated=$(cached translate "$(hash_of "$(declare -f translate)" "$root/internal/mls/mls.wasm" "$here/package-lock.json")")
case ${1-} in
sources)
	# Unchanged files keep their times, so that the package's own build does not compile them again.
	inputs=$(hash_of "${generated##*/}" "$here"/src/*.[ch] "$here"/src/include/*)
	[ "$(cat "${2:?name a directory}/.inputs" 2>/dev/null)" != "$inputs" ] || exit 0
	mkdir -p "$2"
	rm -f "$2"/parley_module*
	cp -r "$generated"/. "$here"/src/. "$2"
	echo "$inputs" >"$2/.inputs"
	;;
library)
	library
	;;
link)
	static=$(library)
	directory=$(cached link "$(hash_of "$static $2 ${*:4}" "$3")" "$2" "$(realpath "$3")" "$static" "${@:4}")
	echo "$directory/$2"
	;;
*)
	echo "usage: $0 sources DIRECTORY | library | link NAME FILE FLAG..." >&2
	exit 2
	;;
esac
# Another run may be removing the same old results.
find "$cache" -mindepth 1 -maxdepth 1 -mtime +30 -exec rm -rf {} + 2>/dev/null || true
