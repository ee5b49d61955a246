#!/usr/bin/env bash
# Installs the tools named, those that the machine lacks: tools.sh strace chromium.
# Without a name, what `make test-all` needs.
#
# System packages come from apt-get. The other tools go into the user's cache directory, which all clones share,
# and bin has a link to each.
set -euo pipefail

declare -A package=([strace]=strace [chromium]=chromium [chromium-headless-shell]=chromium-headless-shell [node]=nodejs [npm]=npm [protoc]=protobuf-compiler [redis-server]=redis-server [redis-cli]=redis-tools [cc]=build-essential [openssl]=openssl [python3]=python3 [pip3]=python3-pip [curl]=curl [jq]=jq [kcat]=kcat [haproxy]=haproxy [pebble]=pebble [nats-server]=nats-server [age]=age [gpg]=gnupg [ip]=iproute2)
all=
[ $# -gt 0 ] || { all=yes; set -- strace chromium chromium-headless-shell node npm redis-server redis-cli cc openssl python3 pip3 curl jq versitygw kcat kafka haproxy nginx pebble nats-server age ip helm actionlint golangci-lint protoc jdk python-packages; }

digest() { git hash-object --stdin | cut -c1-12; }

# The clients in TypeScript are built and tested with Node 26 or later. Where the
# system's is older, one comes from npm, into bin/node, where the Makefile looks first.
current_node() {
	node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' 2>/dev/null
}
npm_install() { npm install --prefix "$dir" --no-save --silent "$1"; }
node_of_npm() {
	if [[ " $* " == *" node "* ]] && ! current_node; then
		cached node 26 npm_install node@26
		link node "$dir"
	fi
}

# python_packages NAME REQUIREMENTS installs Python packages as bin/NAME. Some are built for one version of Python.
pip_install() { pip3 install --quiet --disable-pip-version-check --root-user-action ignore --no-compile --target "$dir" -r "$1"; }
python_packages() {
	python3 -c 'import sys; sys.exit(sys.version_info < (3, 15))' || { echo "python3 on the PATH must be Python 3.15 or later" >&2; exit 1; }
	command -v pip3 >/dev/null || scripts/apt.sh python3-pip
	cached "$1" "$({ python3 --version && cat "$2"; } | digest)" pip_install "$2"
	link "$1" "$dir"
}

# The libraries whose clients internal/test/wsconform has talk to the server.
libraries() {
	[ -n "$all" ] || return 0
	(
		cd internal/test/wsconform/clients
		[ node_modules/.package-lock.json -nt package-lock.json ] || { npm ci --no-audit --no-fund --loglevel error >/dev/null && touch node_modules/.package-lock.json; }
		[ python -nt requirements.txt ] || { pip3 install --quiet --root-user-action ignore --upgrade --target python -r requirements.txt && touch python; }
	)
}

# The Kafka broker's jars, into bin/kafka, where internal/test/kafkatest looks.
kafka() {
	jdk
	cached kafka "$(digest <scripts/kafka/pom.xml)" kafka_jars
	link kafka "$dir"
}
kafka_jars() {
	mvn --batch-mode --quiet --file scripts/kafka/pom.xml -DoutputDirectory="$dir" \
		org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
	cp scripts/kafka/pom.xml "$dir/"
}

# The Kotlin SDK and the Kafka broker need Maven and a JDK. Debian has the JDK's package from version 13.
current_jdk() {
	[[ $(javac -version 2>&1) =~ javac\ ([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge 25 ]
}
jdk() {
	current_jdk || scripts/apt.sh openjdk-25-jdk-headless || true
	current_jdk || { echo "the Kotlin SDK and Kafka need JDK 25 or later on the PATH" >&2; exit 1; }
	command -v mvn >/dev/null || scripts/apt.sh maven
}

# conda PACKAGE... installs packages of conda-forge into $dir. It fails without micromamba.
conda() {
	command -v micromamba >/dev/null &&
		micromamba create --quiet --yes --prefix "$dir" --override-channels --channel conda-forge "$@" >/dev/null
}

# Programs in Go: built packages from conda-forge where possible, and otherwise from source. versitygw and minio are S3 servers.
declare -A conda_package=([helm]=kubernetes-helm [actionlint]=actionlint [syft]=syft [golangci-lint]=golangci-lint)
declare -A go_package=(
	[helm]=helm.sh/helm/v4/cmd/helm@v4.2.0
	[actionlint]=github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
	[syft]=github.com/anchore/syft/cmd/syft@v1.58.0
	[golangci-lint]=github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0
	[versitygw]=github.com/versity/versitygw/cmd/versitygw@v1.12.0
	[minio]=github.com/minio/minio@v0.0.0-20260212201848-7aac2a2c5b7c
)
go_install() {
	if [ -n "${conda_package[$1]-}" ] && conda "${conda_package[$1]}=${go_package[$1]#*@v}"; then return; fi
	echo "compiling $1 from source, which takes minutes" >&2
	# Most of an S3 server's code is the generated SDKs of cloud providers, which the tests do not run.
	GOGC=400 GOBIN=$dir/bin go install -ldflags='-s -w' -gcflags=github.com/{aws,Azure,hashicorp}/...='-N -l -dwarf=false' "${go_package[$1]}"
}
go_program() {
	cached "$1" "${go_package[$1]#*@v}" go_install "$1"
	link "$1" "$dir/bin/$1"
}

# A Kubernetes control plane for the chart's long test: the programs on the PATH, or else those of conda-forge.
kubernetes() {
	local program version=1.34.3
	for program in etcd kube-apiserver kube-controller-manager kubectl; do
		if [ -x "bin/$program" ]; then
			continue
		elif command -v "$program" >/dev/null; then
			link "$program" "$(command -v "$program")"
		elif command -v micromamba >/dev/null; then
			cached kubernetes $version conda etcd kubernetes-{server,client}=$version
			link "$program" "$dir/bin/$program"
		else
			echo "the chart's long test needs $program on the PATH, or micromamba to install it" >&2
			exit 1
		fi
	done
}

# promtool evaluates the alert rules in the long cluster tests. Into bin: the one on the PATH, or else Debian's. Its package
# is only unpacked, because up to Debian 12 that is the server's, whose installation would start a service.
prometheus_tool() {
	[ ! -x bin/promtool ] || return 0
	if command -v promtool >/dev/null; then
		link promtool "$(command -v promtool)"
	else
		cached promtool debian unpack_promtool
		link promtool "$dir/usr/bin/promtool"
	fi
}
unpack_promtool() {
	mkdir "$dir"
	if ! (cd "$dir" && { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; }); then
		echo "the long cluster tests need Prometheus's promtool: put it on the PATH, or run apt-get update and try again" >&2
		exit 1
	fi
	dpkg-deb --extract "$dir"/*.deb "$dir"
}

# nginx is a proxy in the upload tests. Debian's package is only unpacked, because its installation would start a service.
nginx_program() {
	if [ -x bin/nginx ] || command -v nginx >/dev/null; then return; fi
	cached nginx debian unpack_nginx
	link nginx "$dir/usr/sbin/nginx"
}
unpack_nginx() {
	local name
	mkdir "$dir"
	for name in nginx nginx-light; do # before Debian 12, the first has no program
		(cd "$dir" && apt-get download -qq $name && dpkg-deb --extract "$name"_*.deb .) || true
		[ ! -x "$dir/usr/sbin/nginx" ] || return 0
	done
	echo "the upload tests need nginx: put it on the PATH, or run apt-get update and try again" >&2
	exit 1
}

# Three browser engines, with a screen, sound and codecs.
browsers() {
	local packages=(chromium-headless-shell firefox-esr webkit2gtk-driver xvfb openbox scrot dbus-daemon pulseaudio)
	packages+=(gstreamer1.0-plugins-bad fonts-noto-color-emoji)
	dpkg --status "${packages[@]}" >/dev/null 2>&1 || scripts/apt.sh "${packages[@]}"
}

cd "$(dirname "$0")/.."
. scripts/cache.sh
PATH=$PWD/bin/node/node_modules/.bin:$PATH:/usr/sbin
missing=()
for tool in "$@"; do
	[ "$tool" != kafka ] || { kafka; continue; }
	[ -z "${go_package[$tool]-}" ] || { go_program "$tool"; continue; }
	[ "$tool" != kubernetes ] || { kubernetes; continue; }
	[ "$tool" != promtool ] || { prometheus_tool; continue; }
	[ "$tool" != nginx ] || { nginx_program; continue; }
	[ "$tool" != python-packages ] || { python_packages python scripts/python.txt; continue; }
	[ "$tool" != browsers ] || { browsers; continue; }
	[ "$tool" != jdk ] || { jdk; continue; }
	command -v "$tool" >/dev/null || missing+=("${package[$tool]}")
done
[ -z "$all" ] || [ -f /usr/share/unicode/emoji/emoji-test.txt ] || missing+=(unicode-data)
[ ${#missing[@]} -eq 0 ] || scripts/apt.sh "${missing[@]}"
node_of_npm "$@"
libraries
[ -z "$all" ] || python_packages schemathesis scripts/rest.txt
