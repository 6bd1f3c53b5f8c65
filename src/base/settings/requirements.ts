/** Lists the settings that have an effect only in some modes, and explains what they require. */
import { optionOf } from "./flag.ts";
import { LINK_SETTINGS } from "./link-settings.ts";
import { MEMBER_SETTINGS } from "./member-settings.ts";
import { RING_SETTINGS } from "./ring-settings.ts";
import type { Setting } from "./setting.ts";
import { SETTINGS, type SettingName } from "./setting-table.ts";
import type { Settings } from "./settings.ts";

/** How a node runs, apart from its settings. */
export interface NodeMode {
  /** True for `ringlet serve`, and false for createNode(). */
  readonly isCommand: boolean;
  readonly isMember: boolean;
  readonly hasBackend: boolean;
  readonly hasWeb: boolean;
  readonly hasStats: boolean;
  readonly hasGossipJson: boolean;
  readonly hasEntropy: boolean;
  readonly hasRedisFiles: boolean;
}

/** Returns a warning if the current value of a setting has no effect on this node. */
export function noEffectWarning(
  name: SettingName,
  settings: Settings,
  mode: NodeMode,
): string | undefined {
  // Even the default of fsync promises durability to a user who sets it.
  const neutral = name === "fsync" ? "no" : settings.defaultOf(name);
  if (settings.get(name) === neutral) return undefined;
  const unmet = REQUIREMENTS.find(({ of, isMet }) => of.includes(name) && !isMet(mode, settings));
  if (unmet === undefined) return undefined;
  const { flag = name }: Setting = SETTINGS[name];
  const warning = `--${flag} has no effect: ${unmet.reason}.`;
  return mode.isCommand ? warning : warning.replace(/--([\w-]+)/g, (_, word) => optionOf(word));
}

interface Requirement {
  readonly of: readonly SettingName[];
  isMet(mode: NodeMode, settings: Settings): boolean;
  /** The cause and the fix. In an application, the flags are replaced by their options. */
  readonly reason: string;
}

/** The settings in the tables for clusters that a standalone node reads too. */
const ALSO_STANDALONE: readonly string[] = [
  "requestTimeoutMs",
  "handshakeTimeoutMs",
  "requireHashTags",
  "formatUpgrade",
] satisfies SettingName[];

export const CLUSTER_ONLY = Object.keys({
  ...RING_SETTINGS,
  ...LINK_SETTINGS,
  ...MEMBER_SETTINGS,
}).filter((name) => !ALSO_STANDALONE.includes(name)) as SettingName[];

const IN_MEMORY =
  "the node has no data directory, so it writes nothing to disk. Set --data to persist the data";

const REQUIREMENTS: readonly Requirement[] = [
  {
    of: [
      "fsync",
      "rewriteMinBytes",
      "diskReserveBytes",
      "acceptDataLoss",
      "rdbIntervalSeconds",
      "rdbTarget",
    ],
    isMet: ({ hasBackend }) => !hasBackend,
    reason: "in proxy mode the backend stores the data. Configure persistence on the backend",
  },
  {
    of: ["fsync"],
    isMet: (_, settings) => settings.get("dataFolder") !== "" || settings.get("bucket") === "",
    reason: "the data is stored only in the bucket. Set --bucket-sync instead",
  },
  {
    of: ["fsync", "diskReserveBytes", "acceptDataLoss"],
    isMet: (_, settings) => settings.get("dataFolder") !== "",
    reason: IN_MEMORY,
  },
  {
    of: ["rdbIntervalSeconds"],
    isMet: ({ hasRedisFiles }) => hasRedisFiles,
    reason: "the node has no directory for the RDB file. Set --dir",
  },
  {
    of: ["skipUnsupported"],
    isMet: ({ hasRedisFiles, hasBackend }) => hasRedisFiles && !hasBackend,
    reason: "the node imports no files of Redis at its start. Set --dir, outside proxy mode",
  },
  {
    of: ["rewriteMinBytes"],
    isMet: (_, settings) =>
      settings.get("dataFolder") !== "" || settings.get("strictDatabases") !== "",
    reason: IN_MEMORY,
  },
  {
    of: CLUSTER_ONLY,
    isMet: ({ isMember }) => isMember,
    reason: "this is a standalone node. Set --peers or --join to form a cluster",
  },
  {
    of: ["oneServer"],
    isMet: ({ isMember }) => isMember,
    reason: "a standalone node is one server already. Remove the setting",
  },
  {
    of: ["oneServer"],
    isMet: (_, settings) => settings.get("strictDatabases") !== "",
    reason: "the cluster has no strict databases. Set --strict",
  },
  {
    of: ["primaryPassword", "primaryUser"],
    isMet: ({ isMember, hasBackend }) => !isMember && !hasBackend,
    reason:
      "only a standalone node that stores its own data can follow a server with REPLICAOF. Use `ringlet migrate`",
  },
  {
    of: ["tlsAuthClients"],
    isMet: (_, settings) => settings.get("tlsCertFile") !== "",
    reason: "clients do not use TLS. Set --tls-cert-file and --tls-key-file",
  },
  {
    of: ["peerTlsAuthClients"],
    isMet: (_, settings) => settings.get("peerTlsCertFile") !== "",
    reason: "members do not use TLS. Set --peer-tls-cert-file and --peer-tls-key-file",
  },
  {
    of: ["statsTls", "statsToken", "consoleData"],
    isMet: ({ hasStats }) => hasStats,
    reason: "the HTTP endpoints for operators are disabled. Set --stats-listen",
  },
  {
    of: ["httpKeepAliveSeconds"],
    isMet: ({ hasWeb, hasStats }) => hasWeb || hasStats,
    reason: "the node has no HTTP listener. Set --web-listen or --stats-listen",
  },
  {
    of: ["webOrigins", "webMessageBytes"],
    // An application can serve web clients through an adapter.
    isMet: ({ hasWeb, hasStats, isCommand }) => hasWeb || hasStats || !isCommand,
    reason: "the node has no listener for web clients. Set --web-listen",
  },
  {
    of: ["gossipJsonMaxConnections"],
    isMet: ({ hasGossipJson }) => hasGossipJson,
    reason: "the node accepts no gossip JSON connections. Set --gossip-json-listen",
  },
  {
    of: ["entropyMaxStreamBytes", "entropyMaxStagedBytes", "entropyMaxConnections"],
    isMet: ({ hasEntropy }) => hasEntropy,
    reason: "the node receives no snapshots. Set --entropy-listen",
  },
  {
    of: ["entropyIntervalMs"],
    isMet: (_, settings) => settings.get("entropyPeers") !== "",
    reason: "the node sends no periodic snapshots. Set --entropy-peers",
  },
];
