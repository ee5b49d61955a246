# `docker compose up` starts a development server on http://127.0.0.1:8080.
services:
  parley:
    build: .
    environment:
      # Development mode lets anyone sign in as any user. For production, replace it
      # with PARLEY_JWKS_URL, PARLEY_ISSUER and PARLEY_AUDIENCE: see docs/backend/authentication.md.
      PARLEY_DEV: "true"
    ports:
      - 127.0.0.1:8080:8080
    volumes:
      - data:/data
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 60s

volumes:
  data:
