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
      "Name of this node as a writer of the cluster-wide map and in gossip JSON. It must be unique. If empty, a member uses its position, such as dc1/rack1/0, and a standalone node uses the name alone.",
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
      "Maximum number of keys in the cluster-wide map, including deleted keys. Further keys are rejected. Must be the same on all members.",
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
      "How far the version of a gossip JSON entry may exceed both the highest version seen and the current time in nanoseconds. Higher versions are rejected, because no later write could replace them.",
  },
  gossipJsonPeers: {
    type: "text",
    default: "",
    secret: false,
    flag: "gossip-json-peers",
    atRunTime: true,
    description:
      "Comma-separated addresses (host:port) of applications that receive the cluster-wide map over gossip JSON.",
  },
  gossipJsonIntervalMs: {
    type: "integer",
    unit: "ms",
    default: 200,
    min: 10,
    max: 60_000,
    flag: "gossip-json-interval",
    atRunTime: true,
    description:
      "Interval between gossip rounds, in which some of the --gossip-json-peers receive the updates that they are missing.",
  },
  gossipJsonFanout: {
    type: "choice",
    default: "auto",
    choices: ["auto", "bounded", "sqrt", "unbounded"],
    flag: "gossip-json-fanout",
    atRunTime: true,
    description:
      "Number of --gossip-json-peers that are chosen at random for each round. bounded: --gossip-json-fanout-bound. sqrt: the square root of the number of peers. unbounded: all peers. auto: all if there are at most 32, otherwise sqrt.",
  },
  gossipJsonFanoutBound: {
    type: "integer",
    unit: "",
    default: 3,
    min: 1,
    max: 65_535,
    flag: "gossip-json-fanout-bound",
    atRunTime: true,
    description: "Number of peers per round if --gossip-json-fanout is bounded.",
  },
  gossipJsonMaxMessageBytes: {
    type: "bytes",
    default: 64 * KIB,
    min: 256,
    max: 16 * MIB,
    flag: "gossip-json-max-message",
    atRunTime: true,
    description: "Maximum size of a gossip JSON message. A larger message closes the connection.",
  },
  gossipJsonMaxConnections: {
    type: "integer",
    unit: "",
    default: 256,
    min: 1,
    max: 65_535,
    flag: "gossip-json-max-connections",
    atRunTime: true,
    description: "Maximum number of gossip JSON connections. Further connections are closed.",
  },
} as const satisfies Readonly<Record<string, Setting>>;
