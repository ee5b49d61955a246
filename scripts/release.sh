#!/usr/bin/env bash
# Makes a commit the release that the compatibility tests guard, and gives this tree the next number.
#
#   scripts/release.sh COMMIT VERSION
#
# The baselines and fixtures come from the commit's own code, built in a temporary directory. This
# tree changes only after all of them are recorded. internal/test/compat/README.md describes them.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 PATH=$PWD/bin/node/node_modules/.bin:$PATH
. scripts/released.sh
compat=internal/test/compat
packages=(clients/js clients/react clients/react-native clients/server/node)
latest=$(tail -n1 <<<"$releases")

refuse() {
	echo "$0: $*" >&2
	exit 2
}

step() { echo "== $*"; }

check_arguments() {
	local number='(0|[1-9][0-9]*)'
	[[ $version =~ ^$number\.$number\.$number$ ]] || refuse "the version \"$version\" must be three numbers, such as 1.2.0"
	next=${BASH_REMATCH[1]}.$((BASH_REMATCH[2] + 1)).0
	commit=$(git rev-parse --verify --quiet --end-of-options "$1^{commit}") || refuse "there is no commit \"$1\" in this checkout"
	! grep -qxF "$version" <<<"$releases" || refuse "$version is already released, as commit $(commit_of "$version")"
	sort -VC <<<"$latest"$'\n'"$version" || refuse "$version is not newer than the latest release, $latest"
	! git merge-base --is-ancestor "$commit" "$(commit_of "$latest")" || refuse "commit $1 is not newer than that of $latest"
	git merge-base --is-ancestor "$commit" HEAD || refuse "commit $1 is not in the history of HEAD"
	[ ! -e "$compat/testdata/$version" ] || refuse "$compat/testdata/$version exists, but $release_list lacks $version; delete it"
}

# build unpacks the commit into $tree, and builds its server and its packages.
build() {
	git archive "$commit" | tar -xC "$tree"
	for dir in tools/js "${packages[@]}"; do
		[ -e "$tree/$dir/package-lock.json" ] || continue
		if [ -d "$dir/node_modules" ] && cmp -s {.,"$tree"}/"$dir/package-lock.json"; then
			ln -s "$PWD/$dir/node_modules" "$tree/$dir/node_modules"
		else
			(cd "$tree/$dir" && npm ci --no-audit --no-fund --loglevel error >/dev/null)
		fi
	done
	for dir in "${packages[@]}"; do
		(cd "$tree/$dir" && npm run --silent build)
	done
	node "$tree/clients/kotlin/generate/main.mjs"
	cp -r $compat/testdata/{skewed,logstore} "$tree/cmd/"
	go build -C "$tree" -trimpath -buildvcs=false -ldflags "-X main.buildVersion=v$version" -o bin/ ./cmd/{parley,skewed,logstore}
}

record_interfaces() {
	gzip -9n <"$(find "$tree/docs" -name openapi.json)" >"$recorded/openapi.json.gz"
	for dir in "${packages[@]}"; do
		node tools/js/record-sdk.mjs "$tree/$dir" "$recorded/$(tr / - <<<"${dir#clients/}")-sdk"
	done
	PYTHONPATH=$tree/clients/server/python/src:bin/python python3 $compat/python_api.py --print >"$recorded/server-python.txt"
	node tools/js/native-compat.mjs --record "$tree" "$recorded"
	node tools/js/css-compat.mjs --record "$tree" "$recorded"
}

record_log_store() {
	mkdir "$work/logs"
	(cd "$work/logs" && "$tree/bin/logstore" && tar --owner=0 --group=0 --numeric-owner --hard-dereference -czf "$recorded/logs.tar.gz" -- *)
}

# The recorders mostly wait for reminders and expiry, so they run at the same time.
record_fixtures() {
	local status=0
	node $compat/record-data.mjs "$tree" "$recorded/data.tar.gz" &
	# Each release's cluster has three ports of its own, so that their tests can run at the same time.
	node $compat/record-data.mjs "$tree" "$recorded/cluster.tar.gz" $((7478 + 3 * $(wc -l <<<"$releases"))) || status=$?
	wait $!
	return $status
}

# record_with_tests runs the commit's guards, which write their baselines if PARLEY_RECORD is set.
record_with_tests() {
	local guards
	mapfile -t guards < <(git grep -l 'compat\.Check' "$commit" -- '*_test.go' | sed -E 's#^[^:]*:(.*)/.*#./\1#' | sort -u)
	PARLEY_RECORD=$recorded PARLEY_TEST_BINARY=$tree/bin/parley go test -C "$tree" -trimpath -vet=off -count=1 -short -timeout 30m \
		-run '^TestReleased' -skip '^TestReleased(Data|GoAPI|LogStore|Certificates|EndMark|Migration|Export)|^TestReleasedCluster$/./backup' \
		./$compat "${guards[@]}"
	for earlier in "$compat/testdata/$latest"/*; do
		[ -s "$recorded/${earlier##*/}" ] || refuse "nothing has recorded ${earlier##*/}, which the previous release has"
	done
}

# edit FILE SED_ARGUMENT... stages a changed copy of a file.
edit() {
	mkdir -p "$staged/$(dirname "$1")"
	sed "${@:2}" "$1" >"$staged/$1"
}

stage_edits() {
	edit $release_list "\$a $version $commit"
	if ! grep -qxF "## $next (unreleased)" CHANGELOG.md; then
		edit CHANGELOG.md "0,/^## .*/s//## $next (unreleased)\n\n## $version/"
	fi
	# A line of calls.txt begins with the call's name. Calls that were added after the commit stay unreleased.
	if [ -e $compat/testdata/unreleased/calls.txt ]; then
		awk 'NR == FNR {released[$1]; next} !($1 in released)' {"$recorded",$compat/testdata/unreleased}/calls.txt >"$work/unreleased"
	fi
	mkdir -p "$staged/$compat/testdata"
	mv "$recorded" "$staged/$compat/testdata/"
}

apply() {
	trap '' HUP INT TERM
	cp -r "$staged/." .
	# Only the new release's interfaces are guarded. The data tests need the OpenAPI file of each fixture.
	find "$compat/testdata/$latest" -mindepth 1 -maxdepth 1 ! -name '*.tar.gz' ! -name rules.txt ! -name openapi.json.gz -exec rm -r {} +
	scripts/version.sh set "$next-dev"
	if [ -s "$work/unreleased" ]; then
		cp "$work/unreleased" $compat/testdata/unreleased/calls.txt
	else
		rm -rf $compat/testdata/unreleased
	fi
}

[[ $# -eq 2 && -n $1 && -n $2 ]] || refuse "usage: scripts/release.sh COMMIT VERSION, or make release COMMIT=... VERSION=..."
version=$2
check_arguments "$1"
make --no-print-directory npm-dependencies
scripts/tools.sh python-packages openssl pebble

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree staged=$work/staged
recorded=$tree/$compat/testdata/$version
mkdir -p "$recorded"

step "building ${commit:0:8}"
build
step "recording the REST API and the SDKs"
record_interfaces
step "recording the data fixtures"
node $compat/record-certificates.mjs "$tree" "$recorded/certificates.tar.gz"
node $compat/record-migration.mjs "$tree" "$recorded/migration.tar.gz"
record_log_store
record_fixtures
step "recording flags, metrics, events, the protocol, calls and rules"
record_with_tests
stage_edits
apply
echo "$version is commit ${commit:0:8}, and this tree is $next-dev. Add the release to the manual's page on upgrading, and commit."
