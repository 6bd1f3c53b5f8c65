/** Flags of a node that are not in the settings table: listen addresses and the log level. */
import { LOG_LEVELS } from "../logger.ts";
import type { Flag } from "./flag.ts";

export const LOG_LEVEL = {
  name: "log-level",
  value: LOG_LEVELS.join("|"),
  description: "How much is logged, as lines of JSON on standard error.",
  default: "info",
} as const satisfies Flag;

/** The listen addresses. A listener whose default is "off" starts only if its flag is given. */
export const LISTEN_FLAGS = [
  {
    name: "listen",
    value: "host:port",
    description: "Address for Redis clients. Port 0 takes any free port.",
    default: "127.0.0.1:8102",
    alsoCalled: ["port", "host", "bind", "address"],
  },
  {
    name: "memcached-listen",
    value: "host:port",
    description: "Address for memcached clients (text protocol). They see database 0.",
    default: "off",
  },
  {
    name: "gossip-json-listen",
    value: "host:port",
    description: "Address for programs that write to the cluster-wide map (gossip JSON).",
    default: "off",
  },
  {
    name: "web-listen",
    value: "host:port",
    description:
      "Address for clients without TCP: JSON over HTTP (POST /, /pipeline, /multi-exec), and RESP over a WebSocket. With --tls-cert-file, it serves HTTPS.",
    default: "off",
  },
  {
    name: "stats-listen",
    value: "host:port",
    description:
      "Address for operators: /healthz, /readyz, /metrics (OpenMetrics), /info, /ring, /map and /cluster_describe (JSON).",
    default: "off",
  },
  {
    name: "entropy-listen",
    value: "host:port",
    description: "Address for incoming snapshots, also those of `ringlet snapshot import`.",
    default: "off",
  },
] as const satisfies readonly Flag[];
