#!/usr/bin/env bash
# Installs the tools named, those that the machine lacks: tools.sh strace chromium.
# Without a name, what the tests need.
set -euo pipefail

declare -A package=([strace]=strace [chromium]=chromium [chromium-headless-shell]=chromium-headless-shell [node]=nodejs [npm]=npm [protoc]=protobuf-compiler [redis-server]=redis-server [redis-cli]=redis-tools [cc]=build-essential [openssl]=openssl [python3]=python3 [pip3]=python3-pip [curl]=curl [jq]=jq [kcat]=kcat [haproxy]=haproxy [nats-server]=nats-server [age]=age [gpg]=gnupg [ip]=iproute2)
all=
[ $# -gt 0 ] || { all=yes; set -- strace chromium chromium-headless-shell node npm redis-server redis-cli cc openssl python3 pip3 curl jq versitygw kcat kafka haproxy nats-server age ip helm actionlint python-packages; }

# The clients in TypeScript are built and tested with Node 20.19 or later. Where the
# system's is older, one comes from npm, into bin/node, where the Makefile looks first.
current_node() {
	node -e 'const [a, b] = process.versions.node.split("."); process.exit(a > 20 || a == 20 && b >= 19 ? 0 : 1)' 2>/dev/null
}
node_of_npm() {
	[[ " $* " != *" node "* ]] || current_node || npm install --prefix bin/node --no-save --silent node@22
}

# Schemathesis asks the interface over HTTP, from a folder of its own.
schemathesis() {
	[ -n "$all" ] || return 0
	[ bin/schemathesis -nt scripts/rest.txt ] && return
	rm -rf bin/schemathesis
	pip3 install --quiet --root-user-action ignore --target bin/schemathesis -r scripts/rest.txt && touch bin/schemathesis
}

# What builds, checks and runs the Python server SDK, into bin/python.
python_packages() {
	cmp -s scripts/python.txt bin/python/python.txt && return
	command -v pip3 >/dev/null || scripts/apt.sh python3-pip
	rm -rf bin/python
	pip3 install --quiet --root-user-action ignore --no-compile --target bin/python -r scripts/python.txt
	cp scripts/python.txt bin/python/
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

# Servers that speak S3, into bin, where internal/s3test looks: versitygw for the tests, and
# minio for who asks for it. Both are built from source, which takes minutes the first time.
declare -A s3=([versitygw]=github.com/versity/versitygw/cmd/versitygw@v1.8.0 [minio]=github.com/minio/minio@v0.0.0-20260212201848-7aac2a2c5b7c)
s3_server() {
	go version -m "bin/$1" 2>/dev/null | grep -q "${s3[$1]#*@}" || GOBIN=$PWD/bin go install "${s3[$1]}"
}

# The Kafka broker's jars, into bin/kafka, where internal/test/kafkatest looks. The broker needs Java 17 or later.
current_java() {
	[[ $(java -version 2>&1) =~ version\ \"([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge 17 ]
}
kafka() {
	current_java || scripts/apt.sh default-jre-headless
	current_java || { echo "Kafka needs Java 17 or later as \"java\" on the PATH" >&2; exit 1; }
	cmp -s scripts/kafka/pom.xml bin/kafka/pom.xml && return
	command -v mvn >/dev/null || scripts/apt.sh maven
	rm -rf bin/kafka
	mvn --batch-mode --quiet --file scripts/kafka/pom.xml -DoutputDirectory="$PWD/bin/kafka" \
		org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
	cp scripts/kafka/pom.xml bin/kafka/
}

# The Kotlin SDK is built with Maven and a JDK of version 17 or later.
jdk() {
	{ current_java && command -v javac >/dev/null; } || scripts/apt.sh default-jdk-headless
	current_java || { echo "the Kotlin SDK needs JDK 17 or later as \"java\" on the PATH" >&2; exit 1; }
	command -v mvn >/dev/null || scripts/apt.sh maven
}

# conda NAME PACKAGE... installs packages of conda-forge into bin/conda/NAME. It fails without micromamba.
conda() {
	command -v micromamba >/dev/null &&
		micromamba create --quiet --yes --prefix "$PWD/bin/conda/$1" --override-channels --channel conda-forge "${@:2}" >/dev/null
}

# Helm, actionlint and syft, into bin: from conda-forge, or without micromamba from source, which takes minutes.
declare -A conda_package=([helm]=kubernetes-helm [actionlint]=actionlint [syft]=syft)
declare -A go_package=(
	[helm]=helm.sh/helm/v4/cmd/helm@v4.2.0
	[actionlint]=github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
	[syft]=github.com/anchore/syft/cmd/syft@v1.44.0
)
go_program() {
	local version=${go_package[$1]#*@v}
	[[ ! -x bin/$1 || $(cat "bin/$1.version" 2>/dev/null) != "$version" ]] || return 0
	rm -f "bin/$1"
	if conda "$1" "${conda_package[$1]}=$version"; then
		ln -s "conda/$1/bin/$1" "bin/$1"
	else
		GOBIN=$PWD/bin go install "${go_package[$1]}"
	fi
	echo "$version" >"bin/$1.version"
}

# A Kubernetes control plane for the chart's long test, into bin: the programs on the PATH, or else those of conda-forge.
kubernetes() {
	local program programs=(etcd kube-apiserver kube-controller-manager kubectl) PATH=$PWD/bin/conda/kubernetes/bin:$PATH
	mkdir -p bin
	for program in "${programs[@]}"; do
		[ ! -x "bin/$program" ] || continue
		command -v "$program" >/dev/null || conda kubernetes etcd kubernetes-{server,client}=1.34.3 || {
			echo "the chart's long test needs ${programs[*]} on the PATH, or micromamba to install them" >&2
			exit 1
		}
		ln -sf "$(command -v "$program")" bin/
	done
}

# promtool evaluates the alert rules in the long cluster tests. Into bin: the one on the PATH, or else Debian's. Its package
# is only unpacked, because up to Debian 12 that is the server's, whose installation would start a service.
prometheus_tool() {
	[ ! -x bin/promtool ] || return 0
	mkdir -p bin/prometheus
	if command -v promtool >/dev/null; then
		ln -sf "$(command -v promtool)" bin/
	elif (cd bin/prometheus && rm -f ./*.deb && { apt-get download -qq promtool 2>/dev/null || apt-get download -qq prometheus; }); then
		dpkg-deb --extract bin/prometheus/*.deb bin/prometheus
		ln -sf prometheus/usr/bin/promtool bin/
	else
		echo "the long cluster tests need Prometheus's promtool: put it on the PATH, or run apt-get update and try again" >&2
		exit 1
	fi
}

cd "$(dirname "$0")/.."
PATH=$PWD/bin/node/node_modules/.bin:$PATH:/usr/sbin
missing=()
for tool in "$@"; do
	[ -z "${s3[$tool]-}" ] || { s3_server "$tool"; continue; }
	[ "$tool" != kafka ] || { kafka; continue; }
	[ -z "${go_package[$tool]-}" ] || { go_program "$tool"; continue; }
	[ "$tool" != kubernetes ] || { kubernetes; continue; }
	[ "$tool" != promtool ] || { prometheus_tool; continue; }
	[ "$tool" != python-packages ] || { python_packages; continue; }
	[ "$tool" != jdk ] || { jdk; continue; }
	command -v "$tool" >/dev/null || missing+=("${package[$tool]}")
done
[ -z "$all" ] || [ -f /usr/share/unicode/emoji/emoji-test.txt ] || missing+=(unicode-data)
[ ${#missing[@]} -eq 0 ] || scripts/apt.sh "${missing[@]}"
node_of_npm "$@"
libraries
schemathesis
