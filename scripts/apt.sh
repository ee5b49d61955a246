#!/usr/bin/env bash
# Installs packages of Debian, or says which are missing where there is no apt: apt.sh strace jq.
set -euo pipefail

if ! command -v apt-get >/dev/null; then
	echo "please install: $*" >&2
	exit 1
fi
echo "installing with apt-get: $*" >&2
as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo)
for pause in 5 10 20 40 80; do # another apt may be at work, as on a machine that has just started
	"${as_root[@]}" apt-get update -qq && break
	sleep $pause
done
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends "$@" >/dev/null
