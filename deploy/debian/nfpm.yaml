# The Debian package. scripts/dist.sh sets VERSION, ARCH and FILES.
name: parley
version: ${VERSION}
arch: ${ARCH}
section: net
priority: optional
maintainer: Parley maintainers
homepage: https://github.com/parleychat/parley
license: Apache-2.0
description: |-
  Real-time chat server
  Direct messages, groups and channels over WebSocket and REST,
  in one binary with its own storage engine.
depends: [passwd]
recommends: [ca-certificates]
contents:
  - {src: "${FILES}/parley", dst: /usr/bin/parley, expand: true, file_info: {mode: 0755}}
  - {src: deploy/parley.yaml, dst: /etc/parley/parley.yaml, type: config}
  - {src: deploy/systemd/parley.service, dst: /lib/systemd/system/parley.service}
  - {src: LICENSE, dst: /usr/share/doc/parley/copyright}
  - {src: "${FILES}/THIRD_PARTY_NOTICES", dst: /usr/share/doc/parley/THIRD_PARTY_NOTICES, expand: true}
  - {src: "${FILES}/completions/parley.bash", dst: /usr/share/bash-completion/completions/parley, expand: true}
  - {src: "${FILES}/completions/parley.zsh", dst: /usr/share/zsh/vendor-completions/_parley, expand: true}
  - {src: "${FILES}/completions/parley.fish", dst: /usr/share/fish/vendor_completions.d/parley.fish, expand: true}
umask: 0o022
scripts:
  postinstall: deploy/debian/postinst
  preremove: deploy/debian/prerm
