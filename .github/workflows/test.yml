# Runs the README's two test commands. With ALL=1, no suite is skipped.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # from release.yml

permissions: {contents: read}

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - &checkout
        uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false} # the guards and the linters read the released commits
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.27", check-latest: true}
      - run: make test

  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # scripts/tools.sh installs Debian's packages. Tests trace system calls and mount small disks, which takes privileges.
    container:
      image: golang:1.27-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - *checkout
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: {node-version: 26, package-manager-cache: false}
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with: {distribution: temurin, java-version: 25}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-all ALL=1
      - if: always() # a flaky suite passes, and leaves both logs
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with: {name: logs, path: bin/test/logs, overwrite: true}
