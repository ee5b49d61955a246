#!/usr/bin/env bash
# Installs the tools named, those that the machine lacks: tools.sh strace chromium.
# Without a name, what the tests need.
set -euo pipefail

declare -A package=([strace]=strace [chromium]=chromium [chromium-headless-shell]=chromium-headless-shell [node]=nodejs [npm]=npm [protoc]=protobuf-compiler [redis-server]=redis-server [redis-cli]=redis-tools [cc]=build-essential [openssl]=openssl [python3]=python3 [pip3]=python3-pip [curl]=curl [jq]=jq [kcat]=kcat [haproxy]=haproxy [nats-server]=nats-server [age]=age)
all=
[ $# -gt 0 ] || { all=yes; set -- strace chromium chromium-headless-shell node npm redis-server redis-cli cc openssl python3 pip3 curl jq versitygw kcat kafka haproxy nats-server age; }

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

cd "$(dirname "$0")/.."
PATH=$PWD/bin/node/node_modules/.bin:$PATH:/usr/sbin
missing=()
for tool in "$@"; do
	[ -z "${s3[$tool]-}" ] || { s3_server "$tool"; continue; }
	[ "$tool" != kafka ] || { kafka; continue; }
	[ "$tool" != jdk ] || { jdk; continue; }
	command -v "$tool" >/dev/null || missing+=("${package[$tool]}")
done
[ -z "$all" ] || [ -f /usr/share/unicode/emoji/emoji-test.txt ] || missing+=(unicode-data)
[ ${#missing[@]} -eq 0 ] || scripts/apt.sh "${missing[@]}"
node_of_npm "$@"
libraries
schemathesis
