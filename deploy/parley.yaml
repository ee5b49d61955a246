# Configuration for `parley serve --config`. Each key is the name of a flag: see
# `parley serve --help`. Flags and PARLEY_* environment variables override this file.
# Validate it with `parley serve --config FILE --check`.

data: /var/lib/parley
listen: 0.0.0.0:8080
admin-listen: 127.0.0.1:8081 # metrics and profiles; keep it private

# For HTTPS on port 443 with a certificate from Let's Encrypt, replace `listen` with:
# domain: chat.example.com
# redirect-listen: 0.0.0.0:80 # sends http:// to https://

# Separate processes for client connections, which `systemctl reload parley` needs.
gateways: 2

# Keys that verify login tokens. Create the file with `parley keygen`.
keys: /etc/parley/keys.json

# To make backups and ship the log, and to restore them if the data directory is ever empty:
# backup-location: s3://chat-backup/parley
# backup-every: 1h
# backup-keep-last: 24
# backup-keep-daily: 14
# restore-from: s3://chat-backup/parley

# To accept the tokens of an identity provider:
# jwks-url: https://example.auth0.com/.well-known/jwks.json
# issuer: https://example.auth0.com/
# audience: https://chat.example.com

# To sign users in to the web messenger by OpenID Connect, set issuer above and
# register a public client whose redirect URI is the messenger's address:
# oidc-client-id: parley
# user-search: true # anyone who can sign in finds all users by name

# The messenger's name, logo (PNG or SVG) and colour:
# brand-name: Acme Chat
# brand-logo: /etc/parley/logo.png
# brand-color: "#5b3cc4"

# Web pages that may connect, besides the server's own:
# origin: [https://app.example.com]

# To terminate TLS with a certificate of your own:
# tls-cert: /etc/parley/fullchain.pem
# tls-key: /etc/parley/privkey.pem

# To send events to your backend. Create the secret with:
#   echo "whsec_$(openssl rand -base64 32)" > /etc/parley/backend.secret
# webhooks:
#   - name: backend
#     url: https://app.example.com/parley-events
#     secret-file: /etc/parley/backend.secret
#     types: [message.*, report.created]
