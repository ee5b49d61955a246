# A development cluster of three nodes, on http://127.0.0.1:8080, 8081 and 8082:
#
#   docker compose run --rm credentials    # once
#   docker compose up
#
# All nodes share one machine, so this shows failover but does not survive the loss of that machine.
name: parley-cluster

x-container: &container
  build: ../..
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  environment:
    # Development mode lets anyone sign in as any user. For production, replace it
    # with PARLEY_JWKS_URL, PARLEY_ISSUER and PARLEY_AUDIENCE: see docs/backend/authentication.md.
    PARLEY_DEV: "true"
    # Each node finds its own entry by its host name.
    PARLEY_PEERS: node1:7400,node2:7400,node3:7400
    PARLEY_CLUSTER_LISTEN: 0.0.0.0:7400
    PARLEY_CLUSTER_CREDENTIALS: /shared/credentials
    # Nodes on different machines need a bucket: s3://BUCKET/PREFIX.
    PARLEY_MEDIA_STORE: /shared/attachments
  restart: unless-stopped
  stop_grace_period: 60s

services:
  credentials:
    <<: *container
    profiles: [setup]
    command: [cluster, credentials, /data/credentials]
    volumes: ["shared:/data"] # mounted here, the volume belongs to the image's user

  node1:
    <<: *node
    hostname: node1
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["node1:/data", "shared:/shared"]

  node2:
    <<: *node
    hostname: node2
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node2:/data", "shared:/shared"]

  node3:
    <<: *node
    hostname: node3
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node3:/data", "shared:/shared"]

volumes:
  node1:
  node2:
  node3:
  shared:
