/** What a program tells a node that serves clients, and how that is read. */
import type { HostPort } from "../../base/host-port.ts";
import { atLevel, LOG_LEVELS, type Logger, type LogLevel, SILENT } from "../../base/logger.ts";
import { type OptionTable, readOptions } from "../../base/options/options.ts";
import {
  type AddressOption,
  address,
  addressOrOff,
  callable,
  choice,
  group,
} from "../../base/options/readers.ts";
import { type OptionNameOf, optionOf } from "../../base/settings/flag.ts";
import { LISTEN_FLAGS } from "../../base/settings/listen-flags.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import {
  REDIS_NAMES,
  SETTING_READERS,
  type SettingOptions,
  settingsAmong,
} from "../../base/settings/setting-options.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import {
  CLUSTER_FLAGS,
  CLUSTER_OPTIONS,
  type ClusterFlagOptions,
  type ClusterSettings,
} from "../../conf/cluster-settings.ts";
import { seedSourceOf } from "../../conf/seed-source.ts";
import type { SnapshotSink, SnapshotSource } from "../../entropy/program-snapshots.ts";
import type { Capability } from "../../link/capability.ts";
import { capabilityList, type GivenCapability } from "../../link/given-capabilities.ts";
import type { ClusterOptions } from "../../ring/placement/cluster-options.ts";
import {
  type BackendOptions,
  type GivenBackend,
  readBackend,
} from "../../store/backend-options.ts";
import type { IncompleteCluster } from "./complete-cluster.ts";

/** Where something listens. */
export type ListenAddress = HostPort;

/** Where a node listens for Redis clients by default. */
export const DEFAULT_LISTEN: ListenAddress = { host: "127.0.0.1", port: 8102 };
/** Where a member listens for its peers by default. */
const DEFAULT_PEER_LISTEN: ListenAddress = { host: "127.0.0.1", port: 8101 };

/**
 * All that the flags of `ringlet serve` say, each by its flag's name in camel case (`maxmemoryPolicy` for --maxmemory-policy), and what only a
 * program can say. Settings have the names of SettingValues, too. An address is "host:port" or its parts; port 0 takes any that is free.
 */
export interface CreateNodeOptions extends SettingOptions, ClusterFlagOptions {
  /** Where Redis clients connect, or, before a memcached server, memcached clients; 127.0.0.1:8102 by default. */
  readonly listen?: AddressOption | undefined;
  /** Where memcached clients connect; nowhere by default. */
  readonly memcachedListen?: AddressOption | undefined;
  /** Where programs that speak gossip JSON connect (see members/gossip-json.ts); nowhere by default. */
  readonly gossipJsonListen?: AddressOption | undefined;
  /** Where clients send commands over HTTP and WebSockets (see WebDoor); nowhere by default. */
  readonly webListen?: AddressOption | undefined;
  /** Where /healthz, /metrics and /info are served; nowhere by default. */
  readonly statsListen?: AddressOption | undefined;
  /** Where snapshots come in (the entropy channel); nowhere by default. */
  readonly entropyListen?: AddressOption | undefined;
  /** Gives the snapshots that are sent, in the place of the node's data. */
  readonly snapshotSource?: SnapshotSource | undefined;
  /** Takes the snapshots that come in; without it they go into the node's data. */
  readonly snapshotSink?: SnapshotSink | undefined;
  /** What makes it a member of a cluster; without it, and without `tokens`, the node is alone. */
  readonly cluster?: ClusterSettings | undefined;
  /** What the program agrees on with those of the other members, on each link by itself; see Node.capability(). */
  readonly capabilities?: readonly GivenCapability[] | undefined;
  /** The Redis, Valkey or memcached server that keeps the data; without it the node does. */
  readonly backend?: GivenBackend | undefined;
  /** Says what an operator should know, as `console` does; nothing by default. */
  readonly log?: Logger | undefined;
  /** From which level on it is said; without `log`, to the console. */
  readonly logLevel?: LogLevel | undefined;
  /** Begins to close the node when a client sends SHUTDOWN; without it, clients may not. */
  readonly shutdown?: (() => void) | undefined;
}

type Listens = {
  readonly [Row in (typeof LISTEN_FLAGS)[number] as OptionNameOf<Row["name"]>]?:
    | ListenAddress
    | undefined;
};

/** The same, read and checked. */
export interface NodeOptions extends Omit<Listens, "listen"> {
  readonly listen: ListenAddress;
  /** Undefined: the node is alone. */
  readonly cluster: IncompleteCluster | undefined;
  readonly backend: BackendOptions | undefined;
  readonly capabilities: readonly Capability<unknown>[] | undefined;
  readonly log: Logger;
  readonly shutdown: (() => void) | undefined;
  readonly snapshotSource: SnapshotSource | undefined;
  readonly snapshotSink: SnapshotSink | undefined;
  readonly settings: Partial<SettingValues>;
}

/** Reads the options of a node. Throws SettingError for those that are unknown, and for values that cannot be. */
export function readNodeOptions(given: unknown): NodeOptions {
  const options = readOptions(READERS, given, NAMING) as Listens & FoundOptions;
  const { listen = DEFAULT_LISTEN, log, logLevel, backend, capabilities, shutdown } = options;
  const { memcachedListen, gossipJsonListen, webListen, statsListen, entropyListen } = options;
  const { snapshotSource, snapshotSink } = options;
  return {
    listen,
    memcachedListen,
    gossipJsonListen,
    webListen,
    statsListen,
    entropyListen,
    backend,
    capabilities,
    shutdown,
    snapshotSource,
    snapshotSink,
    cluster: clusterAmong(options),
    log: logLevel === undefined ? (log ?? SILENT) : atLevel(log ?? console, logLevel),
    settings: settingsAmong(options),
  };
}

/** In the place of tokens that the cluster gives. */
const TOKENS_TO_COME = "0";

type ClusterFound = Partial<ClusterOptions> &
  Pick<ClusterSettings, "secretFile" | "seedProvider"> & { readonly dnsServer?: HostPort };

interface FoundOptions extends Readonly<Record<string, unknown>> {
  readonly cluster?: ClusterFound;
  readonly backend?: BackendOptions;
  readonly capabilities?: readonly Capability<unknown>[];
  readonly log?: Logger;
  readonly logLevel?: LogLevel;
  readonly shutdown?: () => void;
  readonly snapshotSource?: SnapshotSource;
  readonly snapshotSink?: SnapshotSink;
}

const READERS: OptionTable = {
  ...Object.fromEntries(
    LISTEN_FLAGS.map((flag) => [
      optionOf(flag.name),
      flag.default === "off" ? addressOrOff : address,
    ]),
  ),
  logLevel: choice(LOG_LEVELS),
  log: callable<Logger>("debug", "info", "warn", "error"),
  shutdown: callable(),
  snapshotSource: callable<SnapshotSource>("snapshot"),
  snapshotSink: callable<SnapshotSink>("apply"),
  cluster: group(CLUSTER_OPTIONS),
  backend: readBackend,
  capabilities: capabilityList,
  ...Object.fromEntries(
    CLUSTER_FLAGS.map(({ name, option }) => [optionOf(name), CLUSTER_OPTIONS[option]]),
  ),
  ...SETTING_READERS,
};

const NAMING = {
  alsoCalled: {
    ...REDIS_NAMES,
    ...Object.fromEntries(LISTEN_FLAGS[0].alsoCalled.map((name) => [name, "listen"])),
    connect: 'role: "edge", too',
    seeds: "dynSeeds",
  },
  hint: "options are named as the flags of `ringlet serve --help all`, in camel case",
};

/** The cluster that options describe, in `cluster` or each by the name of its flag; undefined: there is none. */
function clusterAmong(options: FoundOptions): IncompleteCluster | undefined {
  const cluster: Record<string, unknown> = { ...options.cluster };
  let first = options.cluster === undefined ? undefined : "cluster";
  for (const { name, option } of CLUSTER_FLAGS) {
    const flat = optionOf(name);
    if (options[flat] === undefined) continue;
    if (cluster[option] !== undefined) {
      throw new SettingError(flat, `it is the same as cluster.${option}: leave one of them out`);
    }
    cluster[option] = options[flat];
    first ??= flat;
  }
  if (first === undefined) return undefined;
  const { secretFile, seedProvider, dnsServer, ...rest } = cluster as ClusterFound;
  const tokens = rest.tokens ?? (rest.join && TOKENS_TO_COME);
  if (tokens === undefined) {
    throw new SettingError(first, 'a member of a cluster has tokens: give them, too, as in "0"');
  }
  if (secretFile !== undefined && rest.secret !== undefined) {
    throw new SettingError("secretFile", "the secret itself is given, too: leave one of them out");
  }
  return {
    options: { ...rest, tokens, listen: rest.listen ?? DEFAULT_PEER_LISTEN },
    secretFile,
    security: undefined,
    seedSource:
      seedProvider &&
      seedSourceOf(seedProvider, (name) => process.env[name] || undefined, dnsServer),
  };
}
