#!/usr/bin/env bash
# Installs servers that Parley is compared with, such as: peers.sh redis-server
# nats-server. Without a name, it installs all. Debian starts the services that
# it installs; stop them before you measure.
set -euo pipefail
cd "$(dirname "$0")/.."

programs=$PWD/bin/peers
declare -A module=(
	[nats-server]=github.com/nats-io/nats-server/v2@v2.15.3
	[centrifugo]=github.com/centrifugal/centrifugo/v6@v6.9.1
)
declare -A package=([redis-server]=redis-server [postgres]=postgresql [mosquitto]=mosquitto [ejabberdctl]="ejabberd erlang-p1-pgsql")
[ $# -gt 0 ] || set -- nats-server centrifugo redis-server postgres mosquitto ejabberdctl

# Debian keeps the server of PostgreSQL where PATH does not lead.
link_postgres() {
	local newest
	newest=$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres | sort -V | tail -n 1)
	[ ! -x "$newest" ] || ln -sf "$newest" "$programs/postgres"
}

mkdir -p "$programs"
link_postgres
missing=()
for name in "$@"; do
	if [ -n "${module[$name]:-}" ]; then
		# Another version than the one named here is replaced.
		version=${module[$name]}
		[ "$(cat "$programs/$name.version" 2>/dev/null)" = "$version" ] && [ -x "$programs/$name" ] && continue
		GOBIN=$programs go install "$version"
		echo "$version" >"$programs/$name.version"
	elif [ ! -x "$programs/$name" ] && ! command -v "$name" >/dev/null; then
		read -ra more <<<"${package[$name]}"
		missing+=("${more[@]}")
	fi
done
[ ${#missing[@]} -gt 0 ] || exit 0
scripts/apt.sh "${missing[@]}"
link_postgres
