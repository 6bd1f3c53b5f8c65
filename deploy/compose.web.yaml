# Adds port 8180 for HTTP and WebSocket clients, which need the same password as Redis clients:
#   docker compose --file deploy/compose.yaml --file deploy/compose.web.yaml up --build --wait
# See docs/cluster/clients.md#http-and-websockets.

x-web-member: &web-member
  environment:
    RINGLET_WEB_LISTEN: 0.0.0.0:8104
    # Optional: the origins of the web pages that may connect, such as http://localhost:8080.
    RINGLET_WEB_ORIGINS: ${RINGLET_WEB_ORIGINS:-}

services:
  ringlet1: *web-member
  ringlet2: *web-member
  ringlet3: *web-member
  balancer:
    environment:
      WEB_BIND: ":8180"
    ports: ["127.0.0.1:8180:8180"]
