#!/usr/bin/env bash
# Runs a command where Swift is installed: swift.sh swift build. Without a command, only installs.
#
# It uses the machine's Swift if there is one. Otherwise it installs Debian 13's into a directory
# that all checkouts share (600 MB to download, 3 GB on disk) and runs the command in a chroot
# that sees the checkout, the current directory and the temporary directory at their usual paths.
# The command replaces this process, so it receives the caller's signals.
set -euo pipefail

checkout=$(cd "$(dirname "$0")/.." && pwd -P)
root=${XDG_CACHE_HOME:-$HOME/.cache}/parley/swift-trixie
libraries=(libjavascriptcoregtk-4.1-dev libsqlite3-dev libssl-dev pkgconf)
packages=(swiftlang swiftlang-dev libc6-dev libstdc++-14-dev git ca-certificates "${libraries[@]}")
PATH=$PATH:/usr/sbin:/sbin

if command -v swift >/dev/null; then
	if [ "$(uname)" = Linux ] && ! pkg-config --exists javascriptcoregtk-4.1 sqlite3 libcrypto 2>/dev/null; then
		"$checkout/scripts/apt.sh" "${libraries[@]}" >&2
	fi
	exec "${@:-true}"
fi

installed() {
	[ "$(cat "$root.packages" 2>/dev/null)" = "${packages[*]}" ] && [ -d "$root/usr/libexec/swift" ]
}

# Every mount is made in a private namespace. None outlives its command, and none is visible to rm.
install() {
	command -v debootstrap >/dev/null || "$checkout/scripts/apt.sh" debootstrap
	local mirror as_root=()
	[ "$(id -u)" -eq 0 ] || as_root=(sudo)
	# shellcheck disable=SC2016 # apt expands it
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
	[ -n "$mirror" ] || { echo "apt has no Debian mirror; install Swift 6 or later" >&2; exit 1; }
	echo "installing Swift into $root; the log is $root.log"
	rm -f "$root.packages"
	"${as_root[@]}" rm -rf --one-file-system "$root"
	# shellcheck disable=SC2016 # the inner shell expands them
	"${as_root[@]}" unshare --mount --propagation private bash -ec '
		root=$1 mirror=$2
		shift 2
		debootstrap --variant=minbase trixie "$root" "$mirror"
		apt-config dump Acquire::http Acquire::https >"$root/etc/apt/apt.conf.d/90host"
		mount -t proc proc "$root/proc"
		chroot "$root" apt-get update
		DEBIAN_FRONTEND=noninteractive chroot "$root" apt-get install -y --no-install-recommends \
			-o Acquire::Retries=3 -o Dpkg::Options::=--force-unsafe-io "$@"
		chroot "$root" apt-get clean
		umount "$root/proc"
	' install "$root" "$mirror" "${packages[@]}" >"$root.log" 2>&1 || { tail "$root.log"; exit 1; }
	# Outside the namespace, where nothing is mounted below it.
	[ "$(id -u)" -eq 0 ] || sudo chown -R "$(id -u):$(id -g)" "$root"
	echo "${packages[*]}" >"$root.packages"
}

if ! installed; then
	mkdir -p "$(dirname "$root")"
	(flock 9 && { installed || install; }) 9>"$root.lock" >&2
fi

as_user=()
[ "$(id -u)" -eq 0 ] || as_user=(--map-root-user)
# shellcheck disable=SC2016 # the inner shell expands them
exec unshare "${as_user[@]}" --mount --propagation private bash -ec '
	root=$1 checkout=$2 here=$(pwd -P)
	shift 2
	for path in /proc /dev /tmp "${TMPDIR:-/tmp}" "$checkout" "$here"; do
		[ "$path" != / ] && ! [ "$path" -ef "$root$path" ] || continue
		mkdir -p "$root$path"
		mount --no-mtab --rbind "$path" "$root$path"
	done
	exec chroot "$root" /usr/bin/env --chdir="$here" HOME=/root PATH=/usr/bin:/usr/sbin LANG=C.UTF-8 "$@"
' run "$root" "$checkout" "${@:-true}"
