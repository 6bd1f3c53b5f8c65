# Three cluster members on one machine. Redis clients connect to port 8100, where HAProxy chooses a
# working member, or to the members' ports 8102, 8103 and 8104.
# Set RINGLET_REQUIREPASS and RINGLET_CLUSTER_SECRET in the environment or in deploy/.env, then run:
#   docker compose --file deploy/compose.yaml up --build --wait
# See docs/operations/deployment.md. compose.web.yaml adds a port for HTTP and WebSocket clients.
#
# A new cluster is strict: linearizable, and replicated with Raft. An existing cluster keeps its mode.
name: ringlet

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  command: ["serve", "--peers", "ringlet1,ringlet2,ringlet3"]
  environment:
    # Uncomment both before the first start for an eventually consistent ring.
    # RINGLET_STRICT: "no"
    # RINGLET_HASH: slot
    # Optional: the number of member processes in each container. Set it before the first start,
    # and then also set RINGLET_STRICT, to all or no.
    RINGLET_MEMBERS: ${RINGLET_MEMBERS:-}
    # Optional, for clients that expect another kind of server: cluster, or sentinel, which opens
    # port 28102.
    RINGLET_ANSWER_AS: ${RINGLET_ANSWER_AS:-}
    # Set it to yes for Redis Cluster clients. Plain clients then need RINGLET_MEMBERS.
    RINGLET_CLUSTER_REDIRECTS: ${RINGLET_CLUSTER_REDIRECTS:-no}
    # For HAProxy's health checks. The port is not published.
    RINGLET_STATS_LISTEN: 0.0.0.0:22222
    RINGLET_REQUIREPASS: ${RINGLET_REQUIREPASS:?set it to the password for clients}
    RINGLET_CLUSTER_SECRET: ${RINGLET_CLUSTER_SECRET:?set it to at least 16 random characters}
  restart: unless-stopped
  # Longer than --drain-timeout-ms.
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]

# Imports and migrations write temporary files, which can be as large as the data. /tmp is therefore
# an anonymous volume, and not a tmpfs.
services:
  ringlet1:
    <<: *member
    ports: ["127.0.0.1:8102:8102"]
    volumes: ["data1:/data", "/tmp"]
  ringlet2:
    <<: *member
    ports: ["127.0.0.1:8103:8102"]
    volumes: ["data2:/data", "/tmp"]
  ringlet3:
    <<: *member
    ports: ["127.0.0.1:8104:8102"]
    volumes: ["data3:/data", "/tmp"]
  balancer:
    image: haproxy:2.6
    ports: ["127.0.0.1:8100:8100"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]

volumes:
  data1:
  data2:
  data3:
