// Defines the flags of every command. `ringlet serve` has its own flags, the cluster flags, and one
// flag for each setting that declares one.

import type { Flag } from "../../base/settings/flag.ts";
import { LISTEN_FLAGS, LOG_LEVEL, REDIS_LISTEN_FLAGS } from "../../base/settings/listen-flags.ts";
import type { Setting } from "../../base/settings/setting.ts";
import { SETTINGS, type SettingName, settingNames } from "../../base/settings/setting-table.ts";
import { AUTOPILOT_FLAGS, CLUSTER_FLAGS } from "../../conf/cluster-settings.ts";
import { REDIS_FLAGS } from "../serve/redis-flags.ts";

/** Flags of `ringlet serve` that are neither cluster flags nor settings. */
export const SERVE_FLAGS = [
  {
    name: "conf-file",
    value: "path",
    short: "c",
    description:
      "Configuration file: a redis.conf, or YAML in Dynomite's format. The path can also follow `serve` directly. Flags and environment variables override it. SIGHUP reloads it.",
    default: "none",
  },
  {
    name: "test-conf",
    value: "",
    short: "t",
    isSwitch: true,
    description: "Validate the configuration file, and exit.",
    default: "off",
    flagOnly: true,
  },
  ...LISTEN_FLAGS,
  ...REDIS_LISTEN_FLAGS,
  LOG_LEVEL,
  ...REDIS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags of `ringlet dev`. */
export const DEV_FLAGS = [
  {
    name: "nodes",
    value: "number",
    description:
      "Number of nodes in each datacenter, at most 28 in total. Each node is in its own rack.",
    default: "3",
    flagOnly: true,
  },
  {
    name: "datacenters",
    value: "number",
    description:
      "Number of datacenters, from 1 to 9. With several, you can type delay, cut and heal to change the link between them.",
    default: "1",
    flagOnly: true,
  },
  {
    name: "port",
    value: "number",
    description:
      "Client port of the first node. The other nodes use the following ports. Peer ports are 10 higher. A port that is in use is replaced by a free port.",
    default: "8102",
    flagOnly: true,
  },
  {
    name: "stats-port",
    value: "number",
    description:
      "HTTP port of the first node, for the console and the HTTP endpoints. The other nodes use the following ports.",
    default: "22222",
    flagOnly: true,
  },
  { ...LOG_LEVEL, default: "warn" },
  {
    name: "demo",
    value: "repair",
    description:
      "Run a demonstration and exit. repair: kills a node under load, restarts it, and shows it catching up.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "web-port",
    value: "number",
    description:
      "Web port of the first node, for createClient() and the HTTP API. The other nodes use the following ports.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "strict",
    value: "yes|no",
    description:
      "Run a strict cluster (linearizable, replicated with Raft), or with no, an eventually consistent ring.",
    default: "yes, or no with --datacenters or --demo",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];

/** The flag with which every operator command names its node. */
export const NODE_FLAG = {
  name: "node",
  value: "address",
  description:
    "The node to connect to: host, host:port, the path of a Unix socket, a redis:// or rediss:// URL, or the http(s):// or ws(s):// URL of a Durable Object or web listener. A URL also works without --node. The password or ticket comes from the URL, RINGLET_PASSWORD or RINGLET_REQUIREPASS.",
  default: "127.0.0.1:8102",
  flagOnly: true,
  alsoCalled: ["host", "port", "url", "uri", "socket"],
} as const satisfies Flag;

/** The flags with which operator commands connect over TLS. */
export const TLS_FLAGS = [
  {
    name: "cacert",
    value: "path",
    description: "CA certificates for verifying the node's certificate (PEM). Implies TLS.",
    default: "the CAs that Node.js trusts",
    flagOnly: true,
    alsoCalled: ["tls", "ca", "tls-ca-cert-file"],
  },
  {
    name: "cert",
    value: "path",
    description: "Client certificate (PEM), if the node requires one (--tls-auth-clients).",
    default: "none",
    flagOnly: true,
  },
  {
    name: "key",
    value: "path",
    description: "Private key of the client certificate (PEM).",
    default: "none",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];

/** The flags with which operator commands reach an instance that has no client port. */
export const INSTANCE_FLAGS = [
  {
    name: "instance",
    value: "address",
    description:
      "Connect to the peer address of an instance of joinCluster(), --discover or a shared --bucket, instead of --node: host or host:port, with the default port 8101. It needs the cluster secret in RINGLET_CLUSTER_SECRET or a file, and grants full access.",
    default: "none",
    flagOnly: true,
    alsoCalled: ["peer", "dyn-listen"],
  },
  {
    name: "cluster-secret-file",
    value: "path",
    description: "File with the cluster secret, for --instance.",
    default: "none",
    alsoCalled: ["secret", "secret-file", "cluster-secret"],
  },
] as const satisfies readonly Flag[];

/** The flags besides --node that say how every operator command connects. */
export const ACCESS_FLAGS = [...INSTANCE_FLAGS, ...TLS_FLAGS] as const satisfies readonly Flag[];

export const STATS_FLAG = {
  name: "stats",
  value: "host:port",
  description:
    "Use the node's HTTP address (--stats-listen) instead of --node. It needs no password. Write https://host:port if it serves HTTPS (--stats-tls).",
  default: "127.0.0.1:22222, if neither flag is given",
  alsoCalled: ["stats-listen"],
} as const satisfies Flag;

/** Flags of `ringlet ring` and `ringlet status`. */
export const ASK_FLAGS = [
  NODE_FLAG,
  STATS_FLAG,
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags of `ringlet status`. */
export const STATUS_FLAGS = [
  NODE_FLAG,
  {
    name: "verbose",
    value: "",
    isSwitch: true,
    description:
      "Show the full report in a terminal too, and the capabilities that the members have negotiated.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["all", "details"],
  },
  STATS_FLAG,
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags of `ringlet group`. */
export const GROUP_FLAGS = [
  NODE_FLAG,
  {
    name: "group",
    value: "name",
    description: "Name of the group.",
    default: "default if the node has that group, otherwise strict",
    flagOnly: true,
  },
  {
    name: "member",
    value: "name",
    description: "For add, remove and lead: the member as shown by status (datacenter/rack/token).",
    default: "none",
    flagOnly: true,
  },
  {
    name: "accept-data-loss",
    value: "",
    isSwitch: true,
    description:
      "For recover of strict databases: proceed even though writes may be lost. Without this flag, the command only reports which writes are at risk.",
    default: "off",
    flagOnly: true,
  },
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags of `ringlet recover`. */
export const RECOVER_FLAGS = [
  NODE_FLAG,
  {
    name: "lost",
    value: "names",
    description:
      "The hosts, peer addresses, racks (datacenter/rack) or datacenters that are permanently lost, separated by commas.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "by",
    value: "hosts",
    description:
      "One new host or peer address for each entry of --lost. Only possible if every majority survives.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "confirm",
    value: "plan",
    description:
      "Carry out or continue the plan with this ID. Without this flag, the command only shows the plan.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "accept-data-loss",
    value: "",
    isSwitch: true,
    description: "Accept the losses that the plan of a forced recovery lists.",
    default: "off",
    flagOnly: true,
  },
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags that accept a loss of data when members are removed. */
export const LOSS_FLAGS = [
  {
    name: "lose-group",
    value: "group",
    description: "Accept the loss of this group of collections. Can be repeated.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "lose-copy",
    value: "datacenter/rack",
    description:
      "Accept that this rack or datacenter loses its last member, and with it one copy of all data.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "lose-writes",
    value: "host:port",
    description: "Accept the loss of writes that are stored only on this member, which is down.",
    default: "none",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];

/** Flags of `ringlet member`. */
export const MEMBER_FLAGS = [
  NODE_FLAG,
  {
    name: "member",
    value: "host:port",
    description:
      "For leave, remove and replace: the address of the member, as shown by ringlet status.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "by",
    value: "host:port",
    description: "For replace: the address of the new member (its --dyn-listen).",
    default: "none",
    flagOnly: true,
  },
  {
    name: "detach",
    value: "",
    isSwitch: true,
    description: "For leave: return when the handover has started, instead of when it has ended.",
    default: "off",
    flagOnly: true,
  },
  ...LOSS_FLAGS,
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** The flags of `ringlet ring` that are only for `plan`. */
export const PLAN_FLAGS = [
  {
    name: "add",
    value: "host:port:rack",
    description:
      "For plan: the address of a new member (its --dyn-listen), and optionally its rack. Can be repeated.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "remove",
    value: "host:port",
    description: "For plan: a member to remove, whether it is up or down. Can be repeated.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "hash",
    value: "slot",
    description:
      "For plan: switch a ring with one member per rack to placement by Redis Cluster hash slot.",
    default: "none",
    flagOnly: true,
  },
  ...LOSS_FLAGS,
] as const satisfies readonly Flag[];

/** Settings that `ringlet snapshot` shares with nodes. */
export const SNAPSHOT_SETTINGS = [
  "reconKeyFile",
  "reconIvFile",
  "entropyAllowPlain",
  "entropyTimeoutMs",
] as const satisfies readonly SettingName[];

/** Flags of `ringlet repair`. */
export const REPAIR_FLAGS = [NODE_FLAG, ...ACCESS_FLAGS] as const satisfies readonly Flag[];

/** Flags of `ringlet make-strict`. */
export const MAKE_STRICT_FLAGS = [
  NODE_FLAG,
  {
    name: "database",
    value: "number",
    description: "Number of the database, from 0 to 15. It must be empty.",
    default: "none",
    flagOnly: true,
  },
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags of `ringlet shard`. */
export const SHARD_FLAGS = [
  NODE_FLAG,
  {
    name: "shard",
    value: "number",
    description: "Number of the shard to split, as shown by `ringlet shard status`.",
    default: "none",
    flagOnly: true,
  },
  ...ACCESS_FLAGS,
] as const satisfies readonly Flag[];

/** The flags with which `ringlet migrate` connects to its source over TLS. */
export const SOURCE_TLS_FLAGS = [
  {
    name: "from-cacert",
    value: "path",
    description: "CA certificates for verifying the source's certificate (PEM). Implies TLS.",
    default: "the CAs that Node.js trusts",
    flagOnly: true,
  },
  {
    name: "from-cert",
    value: "path",
    description: "Client certificate (PEM), if the source requires one.",
    default: "none",
    flagOnly: true,
  },
  {
    name: "from-key",
    value: "path",
    description: "Private key of the client certificate for the source (PEM).",
    default: "none",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];

/** Flags of `ringlet migrate`. */
export const MIGRATE_FLAGS = [
  {
    name: "from",
    value: "address",
    description:
      "The Redis or Valkey server to copy, any node of a Redis Cluster, a standalone Ringlet node, or a member of strict databases: host:port, the path of a Unix socket, or a redis:// or rediss:// URL. The password comes from the URL or RINGLET_FROM_PASSWORD.",
    default: "none",
    flagOnly: true,
    alsoCalled: ["source"],
  },
  {
    name: "replace",
    value: "",
    isSwitch: true,
    description: "Delete the keys and functions that the target already has.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "force",
    value: "",
    isSwitch: true,
    description:
      "For cutover: do not pause the source. Use it if the source is gone, or if you have stopped all writes yourself.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "full-check",
    value: "",
    isSwitch: true,
    description:
      "For cutover: compare large busy keys completely even if that pauses the source for more than 5 seconds, and copy large keys again if they differ.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["full", "verify", "complete-check"],
  },
  {
    name: "short-check",
    value: "",
    isSwitch: true,
    description:
      "For cutover: compare large busy keys only by their length, last ID and expiry, so that they do not prolong the pause.",
    default: "off",
    flagOnly: true,
    alsoCalled: ["quick-check"],
  },
  {
    name: "target",
    value: "redis|valkey",
    description:
      "Copy from Ringlet to a server of this kind, whose address is in --node. Without this flag, the target must be a Ringlet node.",
    default: "Ringlet",
    flagOnly: true,
    alsoCalled: ["leave", "server"],
  },
  NODE_FLAG,
  ...ACCESS_FLAGS,
  ...SOURCE_TLS_FLAGS,
] as const satisfies readonly Flag[];

/** Flags of `ringlet snapshot` that are not node settings. */
export const SNAPSHOT_FLAGS = [
  {
    name: "file",
    value: "path",
    description:
      "File to write or read. Export writes an RDB file, which Redis and Valkey load, unless key files are given and the name does not end in .rdb. Import also accepts an append-only file or its folder.",
    default: "ringlet.rdb, or ringlet.snapshot with key files",
    flagOnly: true,
  },
  NODE_FLAG,
  {
    name: "receive-at",
    value: "host:port",
    description: "For export: address on which this command receives the snapshot from the node.",
    default: "127.0.0.1:0",
    flagOnly: true,
  },
  {
    name: "to",
    value: "host:port",
    description:
      "For import: the entropy channel of the node (--entropy-listen). Leave it out for --members or strict shards, whose channels are found through --node.",
    default: "127.0.0.1:8105",
    flagOnly: true,
  },
  {
    name: "target",
    value: "redis|valkey",
    description:
      "For export: write an RDB file for this server. Redis and Valkey store hash fields that expire in different formats.",
    default: "both, or Valkey if hash fields expire",
    flagOnly: true,
    alsoCalled: ["for", "format", "server"],
  },
  {
    name: "skip-functions",
    value: "",
    isSwitch: true,
    description:
      "Leave out the function libraries, in an import with --node or the export of an RDB file.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "skip-unsupported",
    value: "",
    isSwitch: true,
    description:
      "For an import with --node: leave out the keys whose types Ringlet does not have, and list them by type and database.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "salvage",
    value: "",
    isSwitch: true,
    description:
      "For the export of a native snapshot: write the data of this one member as it is, even if the member cannot catch up with its cluster. The file is marked as incomplete.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "skip-unreadable",
    value: "",
    isSwitch: true,
    description:
      "For the import of an RDB file or a snapshot: leave out the keys that are damaged in the file, and name them. The import is then incomplete.",
    default: "off",
    flagOnly: true,
  },
  {
    name: "flush",
    value: "apply|skip",
    description:
      "For the import of a native or command snapshot that records a FLUSHALL or FLUSHDB: apply it, which deletes the target's older keys, or skip it.",
    default: "refuse the file if keys would be deleted",
    flagOnly: true,
  },
] as const satisfies readonly Flag[];

/** Every flag of `ringlet serve`, in the order of the help text. */
export const FLAGS: readonly Flag[] = [
  ...SERVE_FLAGS,
  ...CLUSTER_FLAGS,
  ...AUTOPILOT_FLAGS,
  ...settingNames.flatMap(settingFlag),
];

/** Every flag of `ringlet snapshot`. */
export const ALL_SNAPSHOT_FLAGS: readonly Flag[] = [
  ...SNAPSHOT_FLAGS,
  ...ACCESS_FLAGS,
  ...SNAPSHOT_SETTINGS.flatMap(settingFlag),
];

function settingFlag(name: SettingName): Flag[] {
  const setting: Setting = SETTINGS[name];
  if (setting.flag === undefined) return [];
  return [
    {
      name: setting.flag,
      value: placeholderOf(setting),
      description: `${setting.description}${setting.isClusterWide ? " Cluster-wide in CONFIG SET." : ""}`,
      default: defaultOf(setting),
      alsoCalled: [name, ...(setting.redisNames ?? [])],
    },
  ];
}

function placeholderOf(setting: Setting): string {
  switch (setting.type) {
    case "bytes":
      return "bytes";
    case "integer":
      return setting.unit === "" ? "number" : setting.unit;
    case "boolean":
      return "yes|no";
    case "choice": {
      const choices = setting.choices.join("|");
      // A longer list would not fit in 80 columns, so it appears only in the description.
      return choices.length <= 52 ? choices : "name";
    }
    case "text":
      return "text";
  }
}

function defaultOf(setting: Setting): string {
  switch (setting.type) {
    case "bytes":
      return formatBytes(setting.default);
    case "boolean":
      return setting.default ? "yes" : "no";
    case "text":
      return setting.default === "" ? "none" : setting.default;
    case "integer":
    case "choice":
      return String(setting.default);
  }
}

/** Formats a byte count exactly, in the largest unit that divides it. */
function formatBytes(bytes: number): string {
  for (const [unit, size] of [
    ["gb", 2 ** 30],
    ["mb", 2 ** 20],
    ["kb", 2 ** 10],
  ] as const) {
    if (bytes >= size && bytes % size === 0) return `${bytes / size}${unit}`;
  }
  return String(bytes);
}
