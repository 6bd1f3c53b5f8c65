/** Flags of a node that are not in the settings table: listen addresses and the log level. */
import { LOG_LEVELS } from "../logger.ts";
import type { Flag } from "./flag.ts";

export const LOG_LEVEL = {
  name: "log-level",
  value: LOG_LEVELS.join("|"),
  description: "Minimum level to log. Logs are written to standard error as JSON lines.",
  default: "info",
} as const satisfies Flag;

/** The listen addresses. A listener whose default is "off" starts only if its flag is given. */
export const LISTEN_FLAGS = [
  {
    name: "listen",
    value: "host:port",
    description: "Address for Redis clients. Port 0 selects any free port.",
    default: "127.0.0.1:8102",
    alsoCalled: ["port", "host", "address"],
  },
  {
    name: "memcached-listen",
    value: "host:port",
    description: "Address for memcached clients (text protocol). They use database 0.",
    default: "off",
  },
  {
    name: "gossip-json-listen",
    value: "host:port",
    description: "Address for applications that write to the cluster-wide map (gossip JSON).",
    default: "off",
  },
  {
    name: "web-listen",
    value: "host:port",
    description:
      "Address for web clients: JSON over HTTP (POST /, /pipeline, /multi-exec) and RESP over WebSockets. Uses HTTPS if --tls-cert-file is set.",
    default: "off",
  },
  {
    name: "stats-listen",
    value: "host:port",
    description:
      "Address of the HTTP endpoints for operators: /healthz, /readyz, /metrics (OpenMetrics), /info, /ring, /map and /cluster_describe (JSON).",
    default: "off",
  },
  {
    name: "entropy-listen",
    value: "host:port",
    description: "Address for incoming snapshots, including those from `ringlet snapshot import`.",
    default: "off",
  },
] as const satisfies readonly Flag[];

/** The flags that select the client listeners as redis-server does. */
export const REDIS_LISTEN_FLAGS = [
  {
    name: "bind",
    value: "host",
    description:
      "Host of the client and peer listeners. Clients can have several hosts, as in --bind 127.0.0.1 ::1. --listen and --dyn-listen take precedence.",
    default: "127.0.0.1",
  },
  {
    name: "port",
    value: "number",
    description:
      "Port for Redis clients. With --tls-port or --unixsocket, 0 disables this port. Otherwise 0 selects any free port. --listen takes precedence.",
    default: "8102",
    // Kubernetes and Docker set RINGLET_PORT to a URL if a service is named "ringlet".
    flagOnly: true,
  },
  {
    name: "tls-port",
    value: "number",
    description:
      "Port for TLS clients. If it is set, --port and --listen accept clients without TLS.",
    default: "off",
  },
  {
    name: "unixsocket",
    value: "path",
    description: "Unix socket for Redis clients.",
    default: "off",
  },
  {
    name: "unixsocketperm",
    value: "octal",
    description: "Permissions of the Unix socket, such as 770.",
    default: "set by the umask",
  },
] as const satisfies readonly Flag[];
