#!/usr/bin/env bash
# Publishes the npm packages in dist to the registry that npm is configured for: all, or those in $PACKAGES, such as "client react".
. "$(dirname "$0")/common.sh"

files=()
for name in ${PACKAGES-}; do files+=("$dist/parleychat-$name-$version.tgz"); done
[ -n "${PACKAGES-}" ] || files=("$dist"/parleychat-*.tgz)

pending=()
for file in "${files[@]}"; do
	package=$(tar --extract --to-stdout --file "$file" package/package.json | jq -r '"\(.name)@\(.version)"')
	[ "${package##*@}" = "$version" ] || fail "$file holds $package, not version $version"
	if [ "$(npm view "$package" version 2>/dev/null)" = "$version" ]; then
		echo "$package is already published"
	elif [ -n "${GITHUB_ACTIONS-}" ] && [[ $(npm view "${package%@*}" name 2>&1) == *E404* ]]; then
		fail "a trusted publisher cannot create ${package%@*}; publish it once by hand, see docs/internals/releasing.md#a-new-npm-package"
	else
		pending+=("$file")
	fi
done
for file in "${pending[@]}"; do
	npm publish "$file" --access public --tag "$channel"
done
