/** Settings for the cluster-wide map and the gossip JSON protocol. */
import { KIB, MIB, MOST, type Setting } from "./setting.ts";

export const MAP_SETTINGS = {
  mapName: {
    type: "text",
    default: "",
    secret: false,
    flag: "map-name",
    atRunTime: false,
    description:
      "Name of this node as a writer of the cluster-wide map, and in gossip JSON. Every node needs another one. Default: its place, as in dc1/rack1/0, or alone.",
  },
  mapMaxEntries: {
    type: "integer",
    unit: "",
    default: 65_536,
    min: 1,
    max: 16_777_216,
    flag: "map-max-entries",
    atRunTime: true,
    description:
      "Keys of the cluster-wide map, deleted ones included. Further ones are refused. The same on all members.",
  },
  mapMaxVersionAhead: {
    type: "integer",
    unit: "",
    default: 4_294_967_296,
    min: 1,
    max: MOST,
    flag: "map-max-version-ahead",
    atRunTime: true,
    description:
      "How far the version of an entry from gossip JSON may be ahead of all that the node has seen, and of the present time in nanoseconds. The node refuses higher versions, since no later write could replace them.",
  },
  gossipJsonPeers: {
    type: "text",
    default: "",
    secret: false,
    flag: "gossip-json-peers",
    atRunTime: true,
    description:
      "Programs that get the cluster-wide map by gossip JSON (host:port, separated by commas).",
  },
  gossipJsonIntervalMs: {
    type: "integer",
    unit: "ms",
    default: 200,
    min: 10,
    max: 60_000,
    flag: "gossip-json-interval",
    atRunTime: true,
    description: "How often some of --gossip-json-peers get what is new to them.",
  },
  gossipJsonFanout: {
    type: "choice",
    default: "auto",
    choices: ["auto", "bounded", "sqrt", "unbounded"],
    flag: "gossip-json-fanout",
    atRunTime: true,
    description:
      "How many of --gossip-json-peers are told at a time, chosen at random. bounded: --gossip-json-fanout-bound; sqrt: the square root of their number; unbounded: all; auto: all up to 32, then sqrt.",
  },
  gossipJsonFanoutBound: {
    type: "integer",
    unit: "",
    default: 3,
    min: 1,
    max: 65_535,
    flag: "gossip-json-fanout-bound",
    atRunTime: true,
    description: "How many peers are told at a time with --gossip-json-fanout bounded.",
  },
  gossipJsonMaxMessageBytes: {
    type: "bytes",
    default: 64 * KIB,
    min: 256,
    max: 16 * MIB,
    flag: "gossip-json-max-message",
    atRunTime: true,
    description: "Longest message of gossip JSON. A longer one closes the connection.",
  },
  gossipJsonMaxConnections: {
    type: "integer",
    unit: "",
    default: 256,
    min: 1,
    max: 65_535,
    flag: "gossip-json-max-connections",
    atRunTime: true,
    description: "Most connections of gossip JSON at a time. Further ones are closed.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
