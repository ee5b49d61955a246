# `docker compose up` starts a development server on http://127.0.0.1:8080.
services:
  parley:
    build: .
    command: [serve, --livekit-url, "ws://127.0.0.1:7880", --livekit-api-url, "http://livekit:7880", --livekit-key-file, /etc/livekit.key]
    environment:
      # Development mode lets anyone sign in as any user. For production, replace it
      # with PARLEY_JWKS_URL, PARLEY_ISSUER and PARLEY_AUDIENCE: see docs/backend/authentication.md.
      PARLEY_DEV: "true"
    ports:
      - 127.0.0.1:8080:8080
    volumes:
      - data:/data
      - ./deploy/livekit-development.txt:/etc/livekit.key:ro
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped
    stop_grace_period: 60s

  # The media server for calls between browsers on this machine. Its secret is public: for production, see docs/operate/calls.md.
  livekit:
    image: livekit/livekit-server:v1.13.5
    environment:
      LIVEKIT_KEYS: "development: a-public-secret-only-for-development"
      # It announces the container's address, because Firefox refuses loopback, and loopback for Docker Desktop.
      LIVEKIT_CONFIG: |
        port: 7880
        rtc: {tcp_port: 7881, udp_port: 7882, use_external_ip: false, enable_loopback_candidate: true, stun_servers: ["127.0.0.1:13478"]}
        room: {auto_create: false}
    ports:
      - 127.0.0.1:7880:7880
      - 127.0.0.1:7881:7881
      - 127.0.0.1:7882:7882/udp
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    restart: unless-stopped

volumes:
  data:
