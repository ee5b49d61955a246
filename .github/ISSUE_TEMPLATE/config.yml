contact_links:
  - name: Security vulnerability
    url: https://github.com/parleychat/parley/security/advisories/new
    about: Report it privately, not in a public issue.
