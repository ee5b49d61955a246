# Fails if Parley calls Go code with a known vulnerability. It also runs weekly, because advisories appear without a commit.
name: Vulnerabilities

on:
  push:
    branches: [main]
  pull_request:
    paths: [go.mod, go.sum]
  schedule:
    - cron: "41 5 * * 1"
  workflow_dispatch:

permissions: {contents: read}

jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with: {go-version: "1.27", check-latest: true, cache: false}
      - run: CGO_ENABLED=0 go run golang.org/x/vuln/cmd/govulncheck@latest ./...
