# Publishes a release for a tag. docs/internals/releasing.md lists the steps and the secrets.
# To add a package: build it in scripts/dist.sh, write scripts/publish/NAME.sh, and add a job that needs github.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions: {}

concurrency: release-${{ github.ref }}

env:
  TAG: ${{ github.ref_name }}

jobs:
  # Only the tests, the builds and the samples run the code of dependencies. They have no secrets and can write nothing.
  test:
    uses: ./.github/workflows/test.yml
    permissions: {contents: read}

  # The runner's image sets ANDROID_NDK_HOME, with which `make dist` compiles the MLS module for Android.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: {contents: read}
    steps:
      - &checkout
        uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false}
      - run: scripts/version.sh check "$TAG"
      - &go
        uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.27", check-latest: true, cache: false}
      - &node
        uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: {node-version: 26, package-manager-cache: false}
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with: {distribution: temurin, java-version: 25}
      - run: make dist VERSION="$TAG" SBOM=1 PREVIEWS=optional
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with: {name: dist, path: dist, if-no-files-found: error, overwrite: true}

  image-build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: {contents: read}
    steps:
      - *checkout
      - run: docker buildx create --driver docker-container --use
      - run: docker buildx build --platform linux/amd64,linux/arm64 --build-arg "VERSION=$TAG" --sbom=true .

  # These three jobs build the samples from the release files, with the Gradle and Xcode of the runners' images.
  # They have never run, and neither have their commands: try them with a release candidate first.
  android-sample:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: {contents: read}
    steps:
      - *checkout
      - &dist
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: {name: dist, path: dist}
      - run: tar -xzf "dist/parley-kotlin_${TAG#v}.tar.gz" -C clients/kotlin/sample
      - run: gradle -p clients/kotlin/sample "-PparleyVersion=${TAG#v}" assembleDebug
      - run: unzip -l clients/kotlin/sample/build/outputs/apk/debug/*.apk lib/arm64-v8a/libparley_mls.so

  ios-sample:
    needs: build
    runs-on: macos-26
    timeout-minutes: 30
    permissions: {contents: read}
    steps:
      - *checkout
      - *dist
      - run: tar -xzf "dist/parley-swift_${TAG#v}.tar.gz" -C clients/swift/Sample
      - run: brew install xcodegen
      - working-directory: clients/swift/Sample
        run: |
          xcodegen
          xcodebuild -scheme ParleySample -destination 'generic/platform=iOS Simulator' CODE_SIGNING_ALLOWED=NO build

  expo-sample:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include: [{platform: android, runner: ubuntu-24.04}, {platform: ios, runner: macos-26}]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions: {contents: read}
    defaults:
      run: {working-directory: clients/react-native/example}
    steps:
      - *checkout
      - *dist
      - *node
      - run: npm install "$GITHUB_WORKSPACE"/dist/parleychat-{client,react,react-native}-[0-9]*.tgz
      - run: npx expo prebuild --platform ${{ matrix.platform }}
      - if: matrix.platform == 'android'
        run: cd android && ./gradlew assembleDebug -PreactNativeArchitectures=arm64-v8a
      - if: matrix.platform == 'ios'
        run: |
          name=$(basename ios/*.xcworkspace .xcworkspace)
          xcodebuild -workspace "ios/$name.xcworkspace" -scheme "$name" \
            -destination 'generic/platform=iOS Simulator' CODE_SIGNING_ALLOWED=NO build

  macos-archive:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include: [{arch: arm64, runner: macos-26}, {arch: amd64, runner: macos-15-intel}]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 10
    steps:
      - *dist
      - run: tar -xzf "dist/parley_${TAG#v}_darwin_${{ matrix.arch }}.tar.gz" --strip-components 1
      - name: Start the server, load the messenger, and stop the server
        run: |
          ./parley serve --dev &
          curl --fail --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/readyz
          curl --fail --output /dev/null http://127.0.0.1:8080/
          kill $!
          wait $!

  # The server is published first, once every test and build has ended. A failed sample withholds only its own SDK.
  # Without its "if", each job from here on would be skipped after any earlier failure, even that of an indirect need.
  github:
    needs: [test, build, image-build, macos-archive, android-sample, ios-sample, expo-sample]
    if: >-
      !cancelled() && needs.test.result == 'success' && needs.build.result == 'success'
      && needs.image-build.result == 'success' && needs.macos-archive.result == 'success'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions: {contents: write}
    steps:
      - *checkout
      - *dist
      - run: scripts/publish/github.sh "$TAG"
        env:
          GH_TOKEN: ${{ github.token }}

  image:
    needs: [github]
    if: ${{ !cancelled() && needs.github.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions: {contents: read, packages: write}
    steps:
      - *checkout
      - *dist
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env: {TOKEN: "${{ github.token }}"}
      - run: scripts/publish/image.sh "$TAG"

  chart:
    needs: [image]
    if: ${{ !cancelled() && needs.image.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions: {contents: read, packages: write}
    steps:
      - *checkout
      - *dist
      - run: helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env: {TOKEN: "${{ github.token }}"}
      - run: scripts/publish/chart.sh "$TAG"

  # This workflow is the packages' trusted publisher, so npm needs no token, and adds the provenance by itself.
  npm:
    needs: [github]
    if: ${{ !cancelled() && needs.github.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions: {contents: read, id-token: write}
    steps:
      - *checkout
      - *dist
      - *node
      - run: scripts/publish/npm.sh "$TAG"
        env: {PACKAGES: client react server}

  npm-react-native:
    needs: [npm, expo-sample]
    if: ${{ !cancelled() && needs.npm.result == 'success' && needs.expo-sample.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions: {contents: read, id-token: write}
    steps:
      - *checkout
      - *dist
      - *node
      - run: scripts/publish/npm.sh "$TAG"
        env: {PACKAGES: react-native}

  pypi:
    needs: [github]
    if: ${{ !cancelled() && needs.github.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions: {contents: read}
    steps:
      - *checkout
      - *dist
      - run: scripts/publish/pypi.sh "$TAG"
        env:
          PYPI_TOKEN: ${{ secrets.PYPI_TOKEN }}

  maven:
    needs: [github, android-sample]
    if: ${{ !cancelled() && needs.github.result == 'success' && needs.android-sample.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    environment: release
    permissions: {contents: read}
    steps:
      - *checkout
      - *dist
      - run: scripts/publish/maven.sh "$TAG"
        env:
          MAVEN_CENTRAL_USERNAME: ${{ secrets.MAVEN_CENTRAL_USERNAME }}
          MAVEN_CENTRAL_PASSWORD: ${{ secrets.MAVEN_CENTRAL_PASSWORD }}
          MAVEN_GPG_KEY: ${{ secrets.MAVEN_GPG_KEY }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}

  swift:
    needs: [github, ios-sample]
    if: ${{ !cancelled() && needs.github.result == 'success' && needs.ios-sample.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions: {contents: read}
    steps:
      - *checkout
      - *dist
      - run: scripts/publish/swift.sh "$TAG"
        env:
          SWIFT_TOKEN: ${{ secrets.SWIFT_TOKEN }}

  # The tag itself publishes the Go module. Fetching it puts it into the module proxy, the checksum database and pkg.go.dev.
  go:
    needs: [github]
    if: ${{ !cancelled() && needs.github.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - *go
      - run: go mod download -json "github.com/parleychat/parley@$TAG"
