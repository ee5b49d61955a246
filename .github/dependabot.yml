# Minor and patch updates come as one pull request a month for each ecosystem.
# The bundles are committed: run `make web` after an npm update, and `make mls web` after a Cargo update.
version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /bench/peers, /internal/test/wsconform/clients, /tools, /tools/nfpm]
    schedule: {interval: monthly}
    groups:
      gomod: {update-types: [minor, patch]}
  - package-ecosystem: npm
    directories: [/clients/js, /clients/mls, /clients/react, /clients/react-native, /tools/js, /web]
    schedule: {interval: monthly}
    groups:
      npm: {update-types: [minor, patch]}
  - package-ecosystem: cargo
    directories: [/clients/mls/crate]
    schedule: {interval: monthly}
    groups:
      cargo: {update-types: [minor, patch]}
  - package-ecosystem: maven
    directories: [/clients/kotlin]
    schedule: {interval: monthly}
    groups:
      maven: {update-types: [minor, patch]}
  - package-ecosystem: github-actions
    directories: [/]
    schedule: {interval: monthly}
    groups:
      github-actions: {update-types: [minor, patch]}
