# shellcheck shell=bash
# Sourced, in the repository's root, by the scripts that need released commits. Sets $releases to
# the version numbers.
release_list=internal/test/compat/testdata/releases
releases=$(cut -d' ' -f1 $release_list)

# commit_of VERSION prints the commit of a release.
commit_of() {
	local commit
	commit=$(awk -v version="$1" '$1 == version {print $2}' $release_list)
	if [ -z "$commit" ]; then
		echo "$0: there is no release \"$1\"; the releases are ${releases//$'\n'/, }" >&2
		return 1
	elif ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
		echo "$0: the released commit ${commit:0:7} is not in this checkout; use a full git clone, or run: git fetch --unshallow" >&2
		return 1
	fi
	echo "$commit"
}
