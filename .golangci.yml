# scripts/lint.sh runs these linters on the Go files added after the released
# commit, tests included.
version: "2"

linters:
  default: standard # errcheck, govet, ineffassign, staticcheck, unused
  enable:
    - errorlint # errors are wrapped, so compare them with errors.Is
    - godot # comments are sentences
    - misspell
    - revive # only for doc comments
  settings:
    misspell:
      ignore-rules:
        - mosquitto # the MQTT server
    errcheck:
      exclude-functions:
        # Returns the command's result code, which is not a failure of the call.
        - (*github.com/parleychat/parley/internal/verify.Model).Apply
        # Iterators that a loop without variables drains.
        - (*github.com/parleychat/parley/engine.Engine).Read
        - (*github.com/parleychat/parley/tiering/segment.Reader).All
        - (*github.com/parleychat/parley/tiering/segment.Reader).Messages
    revive:
      rules:
        - name: exported
        - name: package-comments
    staticcheck:
      # Without quick fixes, which are a matter of taste, and the rules about
      # comments, which are revive's.
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
  exclusions:
    generated: strict
    rules:
      # An error from closing a socket is harmless; one from closing a file is not.
      - path: ^(gateway|client|bench)/|_test\.go$
        linters: [errcheck]
        text: Close
      # Released archives and backup key files have X25519 keys, which must stay usable.
      - path: ^(client/internal/archive|internal/backup/encrypted)/
        linters: [staticcheck]
        text: "SA1019: filippo.io/age.*X25519"

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
