# Runs the searches of `make test-long` for five hours a week. With the cached records, each run begins with the stalest rows.
name: Long tests

on:
  schedule:
    - cron: "17 2 * * 6"
    - cron: "17 2 * * 3" # runs no tests: GitHub deletes a cache that is unused for seven days
  workflow_dispatch:

permissions: {contents: read}

concurrency: test-long

jobs:
  test-long:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container: # as for test-all in test.yml
      image: golang:1.27-bookworm
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with: {node-version: 26, package-manager-cache: false}
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with: {python-version: "3.15"}
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with: {distribution: temurin, java-version: 25}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The cache's format depends on whether zstd is installed, so that must not change between the restore and the save.
      - run: scripts/apt.sh zstd
      - name: Install micromamba
        run: |
          curl --fail --location --retry 3 --output /usr/local/bin/micromamba \
            https://github.com/mamba-org/micromamba-releases/releases/latest/download/micromamba-linux-64
          chmod +x /usr/local/bin/micromamba
      - id: records
        uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/parley/test-records
          key: test-long-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: test-long-
      - if: github.event.schedule != '17 2 * * 3'
        run: make test-long FOR=5h
        timeout-minutes: 345 # leaves time to save the records
      - if: always() && steps.records.outcome == 'success'
        uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/parley/test-records
          key: ${{ steps.records.outputs.cache-primary-key }}
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs
          overwrite: true
          path: |
            bin/test/logs
            **/testdata/fuzz
