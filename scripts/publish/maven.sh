#!/usr/bin/env bash
# Signs the Kotlin SDK, publishes it through the API of Maven Central's portal, and waits until it is public.
. "$(dirname "$0")/common.sh"
require MAVEN_CENTRAL_USERNAME MAVEN_CENTRAL_PASSWORD MAVEN_GPG_KEY
api=${MAVEN_CENTRAL_URL:-https://central.sonatype.com}/api/v1/publisher

printf 'Authorization: Bearer %s\n' "$(printf %s "$MAVEN_CENTRAL_USERNAME:$MAVEN_CENTRAL_PASSWORD" | base64 -w0)" >"$work/header"
portal() {
	curl --silent --show-error --fail-with-body --max-time 600 --header "@$work/header" --output "$work/response" "$@" ||
		fail "the portal's response: $(cat "$work/response" 2>/dev/null)"
	cat "$work/response"
}

# A bundle is published as a whole, so one of its artifacts stands for all.
published=$(portal --retry 3 "$api/published?namespace=io.github.parleychat&name=parley-parent&version=$version" | jq .published)
[ "$published" != true ] || already_published "io.github.parleychat $version"

export GNUPGHOME=$work/gnupg
mkdir -m 700 "$GNUPGHOME"
trap 'gpgconf --kill gpg-agent; rm -rf "$work"' EXIT
gpg --batch --quiet --import <<<"$MAVEN_GPG_KEY"

# Maven Central requires jars of sources and of documentation beside every jar, and accepts a pointer in place of either.
tar --extract --file "$dist/parley-kotlin_$version.tar.gz" --directory "$work"
echo "The sources and the documentation are at https://github.com/parleychat/parley/tree/$tag." >"$work/README.md"
cd "$work/parley-maven"
[ -e "io/github/parleychat/parley-android/$version/parley-android-$version.aar" ] ||
	fail "the archive lacks parley-android; run make dist with ANDROID_NDK_HOME set"
for library in io/github/parleychat/*/"$version"/*-"$version".{jar,aar}; do
	for companion in "${library%.*}"-{sources,javadoc}.jar; do
		[ -e "$companion" ] || jar --create --no-manifest --file "$companion" -C "$work" README.md
	done
done
for file in io/github/parleychat/*/"$version"/*.{pom,jar,aar}; do
	gpg --batch --quiet --pinentry-mode loopback --passphrase-fd 0 --armor --detach-sign "$file" <<<"${MAVEN_GPG_PASSPHRASE-}"
	for sum in md5 sha1; do "${sum}sum" <"$file" | cut -d' ' -f1 >"$file.$sum"; done
done
jar --create --no-manifest --file "$work/bundle.zip" io

deployment=$(portal --form "bundle=@$work/bundle.zip" "$api/upload?name=parley-$version&publishingType=AUTOMATIC")
for _ in {1..360}; do
	status=$(portal --retry 5 --request POST "$api/status?id=$deployment")
	case $(jq -r .deploymentState <<<"$status") in
	PUBLISHED) exit 0 ;;
	FAILED) fail "Maven Central rejected the deployment $deployment: $(jq .errors <<<"$status")" ;;
	esac
	sleep 15
done
fail "the deployment $deployment is not public after 90 minutes; run this again when the portal shows it as published"
