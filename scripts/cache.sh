# shellcheck shell=bash
# Sourced by the scripts that install programs into the cache that all clones share.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/parley/tools

# cached NAME VERSION COMMAND... sets $dir to a tool's directory. Unless that is complete, the command installs it there.
cached() {
	dir=$cache/$1-$2
	mkdir -p "$cache"
	(
		! command -v flock >/dev/null || flock 9 # another clone may be installing it
		[ ! -e "$dir/.complete" ] || exit 0
		echo "installing $1" >&2
		rm -rf "$dir"
		"${@:3}" 9>&-
		touch "$dir/.complete"
	) 9>"$dir.lock"
}

# link NAME TARGET makes bin/NAME a link.
link() {
	[ "$(readlink "bin/$1")" != "$2" ] || return 0
	mkdir -p "$(dirname "bin/$1")"
	[ -L "bin/$1" ] || rm -rf "bin/${1:?}"
	ln -sfn "$2" "bin/$1"
}
