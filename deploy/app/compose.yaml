# Four instances of the example application: three owners and a standby.
# Pack Ringlet as the Dockerfile describes, set CLUSTER_SECRET and SESSION_SECRET, and run:
#   BOOTSTRAP=4 docker compose --file deploy/app/compose.yaml up --build --wait
# Deploy later releases with rollout.sh. A second `up` may replace all containers at once, which loses
# the data.
# See docs/cluster/autopilot.md#docker-compose.
name: ringlet-app

services:
  app:
    build: .
    deploy: { replicas: 4 }
    # Unlike the service name, the alias omits the containers of a release without Ringlet.
    networks: { default: { aliases: [app-peers] } }
    environment:
      DISCOVER: app-peers
      STATS_LISTEN: 0.0.0.0:22222
      BOOTSTRAP: ${BOOTSTRAP:-}
      CLUSTER_SECRET: ${CLUSTER_SECRET:?set it to at least 16 random characters}
      SESSION_SECRET: ${SESSION_SECRET:?set it to a long random string}
    ports: ["127.0.0.1::3000"]
    restart: unless-stopped
    # Longer than the timeoutMs of handleSignals() in app.mjs.
    stop_grace_period: 60s
    healthcheck:
      test:
        - CMD
        - node
        - -e
        - "fetch('http://127.0.0.1:3000/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"
      interval: 2s
      start_period: 2m
    read_only: true
    cap_drop: [ALL]
