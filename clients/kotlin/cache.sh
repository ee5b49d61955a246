# shellcheck shell=bash
# Sourced by the scripts that skip work on unchanged inputs. Sets $cache to their directory.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/parley/kotlin
mkdir -p "$cache"
find "$cache" -type f -mtime +14 -delete

java_version=$(java -version 2>&1 || true)

# hash_of PATH... prints a hash of the Java version, and of the names and contents of the files.
hash_of() {
	{
		echo "$java_version"
		find "$@" -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum
	} | sha256sum | cut -c1-32
}
