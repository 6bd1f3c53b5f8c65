# Three cluster members on one machine. Redis clients connect to port 8100, where HAProxy chooses a
# working member, or to the members' ports 8102, 8103 and 8104.
# Set RINGLET_REQUIREPASS and RINGLET_CLUSTER_SECRET in the environment or in deploy/.env, then run:
#   docker compose --file deploy/compose.yaml up --build --wait
# See docs/operations/deployment.md.
#
# Choose the mode before the first start. Changing it later means copying the data.
#   strict  Recommended. Linearizable (Raft), for replacing Redis, and for BullMQ and locks.
#           Uncomment RINGLET_STRICT below.
#   ring    The default. Eventually consistent, and not for BullMQ or locks.
name: ringlet

# For clients that detect the kind of server: plain, cluster, or sentinel, which opens port 28102.
x-defaults: &defaults
  RINGLET_ANSWER_AS: ${RINGLET_ANSWER_AS:-any}

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  command: ["serve", "--peers", "ringlet1,ringlet2,ringlet3", "--hash", "slot"]
  environment:
    <<: *defaults
    # Uncomment before the first start for a strict cluster. Otherwise, this is a ring.
    # RINGLET_STRICT: all
    # Uncomment with it, so that every member reports itself as a master behind the balancer.
    # RINGLET_ANSWER_AS: ${RINGLET_ANSWER_AS:-plain}
    # Optional: the number of member processes in each container. Set it before the first start.
    RINGLET_MEMBERS: ${RINGLET_MEMBERS:-}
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
