/** The options of createNode() for standalone nodes and cluster members, and their validation. */

import { type BackendOptions, type GivenBackend, readBackend } from "../../backend/options.ts";
import type { HostPort } from "../../base/host-port.ts";
import {
  atLevel,
  LOG_LEVELS,
  type Logger,
  type LogLevel,
  neverThrowing,
} from "../../base/logger.ts";
import { type OptionTable, readOptions, wrongOption } from "../../base/options/options.ts";
import {
  type AddressOption,
  addressOrFalse,
  addressOrOff,
  callable,
  choice,
  group,
  text,
} from "../../base/options/readers.ts";
import type { Runtime } from "../../base/runtime.ts";
import { type OptionNameOf, optionOf } from "../../base/settings/flag.ts";
import { LISTEN_FLAGS } from "../../base/settings/listen-flags.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import {
  KEY_NAMES,
  REDIS_NAMES,
  SETTING_READERS,
  type SettingOptions,
  settingsAmong,
} from "../../base/settings/setting-options.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { type AnyFormat, REPLY_FORMATS } from "../../client/reply-format.ts";
import type { ClusterOptions, MachineOptions } from "../../cluster/placement/cluster-options.ts";
import {
  type ClientListeners,
  clientListenersOf,
  LISTENER_READERS,
  type ListenerChoice,
  type ListenerOptions,
  peerHostOf,
} from "../../conf/client-listeners.ts";
import {
  CLUSTER_FLAGS,
  CLUSTER_OPTIONS,
  type ClusterFlagOptions,
  type ClusterSettings,
} from "../../conf/cluster-settings.ts";
import { seedSourceOf } from "../../conf/seed-source.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { Capability } from "../../link/capability.ts";
import { capabilityList, type GivenCapability } from "../../link/given-capabilities.ts";
import type { SnapshotSink, SnapshotSource } from "../../native-snapshot/program-snapshots.ts";
import type { Listener } from "../../transport/stream.ts";
import type { BucketHooks } from "./bucket/bucket-hooks.ts";
import type { IncompleteCluster } from "./cluster/complete-cluster.ts";
import { type RedisFiles, redisFilesOption } from "./redis-files-option.ts";
import { REDIS_READERS, type RedisOptions } from "./redis-options.ts";
import { DEFAULT_LOG } from "./visible-warning.ts";

/** The host and port of a listener. */
export type ListenAddress = HostPort;

/** The default address for other cluster members. */
const DEFAULT_PEER_LISTEN: ListenAddress = { host: "127.0.0.1", port: 8101 };

/**
 * The options of createNode().
 *
 * Settings, listen addresses and cluster options are named after the flags of `ringlet serve`, in
 * camel case: `maxmemoryPolicy` for `--maxmemory-policy`. An address is "host:port" or
 * `{ host, port }`, and port 0 selects any free port.
 */
export interface CreateNodeOptions
  extends Omit<SettingOptions, "data">,
    ListenerOptions,
    ClusterFlagOptions,
    RedisOptions {
  /**
   * The directory in which the node stores its data, or `false` to hold the data only in memory. A
   * standalone node is in memory by default. A cluster member needs this option or `bucket`.
   */
  readonly data?: string | false | undefined;
  /**
   * The address for Redis clients, or for memcached clients if the backend is memcached. By default,
   * the node opens no client port, and serves only this process. `bind`, `port`, `tlsPort` and
   * `confFile` also open a port, unless this option is `false`.
   */
  readonly listen?: AddressOption | false | undefined;
  /**
   * The path of a configuration file: a redis.conf, or YAML. The other options override it. The
   * file is read once, at the start.
   */
  readonly confFile?: string | undefined;
  /** The address for memcached clients. Disabled by default. */
  readonly memcachedListen?: AddressOption | undefined;
  /**
   * The address for gossip JSON peers, which write to the cluster-wide map. Disabled by default.
   */
  readonly gossipJsonListen?: AddressOption | undefined;
  /** The address for HTTP and WebSocket clients, including edge nodes. Disabled by default. */
  readonly webListen?: AddressOption | undefined;
  /** The address of the HTTP endpoints /healthz, /metrics and /info. Disabled by default. */
  readonly statsListen?: AddressOption | undefined;
  /** The address for incoming snapshots (the entropy channel). Disabled by default. */
  readonly entropyListen?: AddressOption | undefined;
  /** Produces outgoing snapshots. By default, snapshots contain the node's data. */
  readonly snapshotSource?: SnapshotSource | undefined;
  /** Receives incoming snapshots. By default, they are applied to the node's data. */
  readonly snapshotSink?: SnapshotSink | undefined;
  /**
   * Makes the node a cluster member. Without this option or the top-level cluster options such as
   * `tokens`, the node is standalone.
   */
  readonly cluster?: ClusterSettings | undefined;
  /**
   * Application-defined capabilities, which are negotiated separately with each other member. See
   * Node.capability().
   */
  readonly capabilities?: readonly GivenCapability[] | undefined;
  /**
   * Enables proxy mode, in which this Redis, Valkey or memcached server holds the data. By default,
   * the node holds the data itself.
   */
  readonly backend?: GivenBackend | undefined;
  /**
   * Where Redis or Valkey stored its data. A standalone node without data imports those files before
   * it accepts clients, and never changes them. `confFile` sets this option from a redis.conf.
   */
  readonly redisFiles?: RedisFiles | undefined;
  /**
   * Receives the node's log messages. You can pass `console`. By default, warnings and errors go to
   * standard error.
   */
  readonly log?: Logger | undefined;
  /** The minimum level to log. If `log` is omitted, messages go to the console. "silent" logs nothing. */
  readonly logLevel?: LogLevel | undefined;
  /**
   * Called when a client sends SHUTDOWN, and should start closing the node. If omitted, SHUTDOWN is
   * rejected.
   */
  readonly shutdown?: (() => void) | undefined;
  /**
   * Cancels a start that is waiting for its bucket, which then rejects with the signal's reason. It
   * has no effect after the start.
   */
  readonly signal?: AbortSignal | undefined;
}

type Listens = {
  readonly [Row in (typeof LISTEN_FLAGS)[number] as OptionNameOf<Row["name"]>]?:
    | ListenAddress
    | undefined;
};

/** Validated CreateNodeOptions. */
export interface NodeOptions extends Omit<Listens, "listen"> {
  readonly listeners: ClientListeners;
  /** Undefined for a standalone node. */
  readonly cluster: IncompleteCluster | undefined;
  readonly backend: BackendOptions | undefined;
  readonly capabilities: readonly Capability<unknown>[] | undefined;
  readonly redisFiles: RedisFiles | undefined;
  readonly log: Logger;
  readonly shutdown: (() => void) | undefined;
  readonly snapshotSource: SnapshotSource | undefined;
  readonly snapshotSink: SnapshotSink | undefined;
  readonly settings: Partial<SettingValues>;
  /** True if the user has declined a data directory, with `data: false` or `save: ""`. */
  readonly declinesFolder?: boolean;
  readonly signal?: AbortSignal | undefined;
  /** The default format of the application's calls. */
  readonly as?: AnyFormat | undefined;
  /** Connects the node to the bucket that its settings name. */
  readonly bucket?: BucketHooks | undefined;
  /** Set while the directory of a standalone node becomes that of a member. */
  readonly conversion?: {
    readonly replacement: { install(): Promise<void> };
    /** Called when the node has loaded its data, before it opens a port for clients. */
    loaded(served: ServedNode): Promise<void>;
  };
  readonly confFile?: UsedConfFile | undefined;
  /** Replaces nodeRuntime, for a node that lets its process exit. */
  readonly runtime?: Runtime | undefined;
  /** True for `ringlet serve`. */
  readonly isCommand?: boolean;
  /** True if a listener that outlives the node serves its HTTP endpoints. */
  readonly hasInstanceStats?: boolean;
  /** True if the node gets its clients from the listeners of instances. */
  readonly isOfInstance?: boolean;
  /**
   * Certificates that outlive the node, which uses them instead of reading the files. This is a
   * NodeTls, but naming that type here would make applications need @types/node.
   */
  readonly tls?: object;
}

/** The configuration file that a node was started with. */
export interface UsedConfFile {
  /** The absolute path. */
  readonly path: string;
  /** The keys that flags, environment variables or options override. */
  readonly overridden: ReadonlySet<string>;
  /** See isDynomiteFile(). */
  readonly isDynomite?: boolean;
}

/** Connects a member of `ringlet serve --members` to its supervisor. */
export interface Supervised {
  readonly machine: MachineOptions;
  /** Called when the listeners are open, and again if the node restarts within its process. */
  attach(served: ServedNode, listeners: SharedListeners): Promise<void>;
  /** Called with the text for the HTTP endpoints while the member waits to be admitted. */
  waiting(reason: string): void;
}

/** The listeners of a member that also serve the connections of the public ports. */
export type SharedListeners = Readonly<Record<"redis" | "memcached" | "web", Listener | undefined>>;

/**
 * Validates the options of a node. Throws SettingError for an unknown option or an invalid value.
 * `isServer` is true for `ringlet serve` and with a configuration file, which have a default port.
 */
export function readNodeOptions(given: unknown, isServer = false): NodeOptions {
  const readers = { ...READERS, ...AUTOPILOT_READERS };
  const options = readOptions(readers, given, NAMING) as Listens & FoundOptions;
  const { log, logLevel, backend, capabilities, shutdown } = options;
  const { memcachedListen, gossipJsonListen, webListen, statsListen, entropyListen } = options;
  const { snapshotSource, snapshotSink } = options;
  const { dataFolder, ...settings } = settingsAmong(options);
  const declinesFolder = options.data === false;
  const listeners = clientListenersOf(options);
  const hasPort = isServer || asksForPort(options);
  const logger = logLevel === undefined ? log : atLevel(log ?? console, logLevel);
  return {
    listeners: hasPort ? listeners : { ...listeners, ports: [] },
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
    signal: options.signal,
    as: options.as,
    redisFiles: options.redisFiles,
    cluster: clusterAmong(options),
    log: logger === undefined ? DEFAULT_LOG : neverThrowing(logger),
    settings: declinesFolder || dataFolder === undefined ? settings : { ...settings, dataFolder },
    ...(declinesFolder && { declinesFolder }),
  };
}

/** Returns true if the options ask for a client port. */
export function asksForPort({
  listen,
  bind,
  port,
  tlsPort,
}: Pick<CreateNodeOptions, "listen" | "bind" | "port" | "tlsPort">): boolean {
  return (listen ?? bind ?? port ?? (tlsPort || false)) !== false;
}

/** Returns true if `bucket` or one of its companion settings is set. */
export const usesBucket = (settings: Partial<SettingValues>): boolean =>
  Object.entries(settings).some(([name, value]) => name.startsWith("bucket") && value);

/** A placeholder until a joining node receives its tokens from the cluster. */
const TOKENS_TO_COME = "0";

type ClusterFound = Partial<ClusterOptions> &
  Pick<ClusterSettings, "secretFile" | "previousSecretFile" | "seedProvider"> & {
    readonly dnsServer?: HostPort;
  };

interface FoundOptions extends ListenerChoice, Readonly<Record<string, unknown>> {
  readonly cluster?: ClusterFound;
  readonly backend?: BackendOptions;
  readonly capabilities?: readonly Capability<unknown>[];
  readonly redisFiles?: RedisFiles;
  readonly log?: Logger;
  readonly logLevel?: LogLevel;
  readonly shutdown?: () => void;
  readonly signal?: AbortSignal;
  readonly as?: AnyFormat;
  readonly snapshotSource?: SnapshotSource;
  readonly snapshotSink?: SnapshotSink;
}

function pathOrFalse(value: unknown, at: string): string | false {
  if (value === false || typeof value === "string") return value;
  throw wrongOption(at, "the path of a directory, or false", value);
}

const READERS: OptionTable = {
  ...Object.fromEntries(
    LISTEN_FLAGS.map((flag) => [
      optionOf(flag.name),
      flag.default === "off" ? addressOrOff : addressOrFalse,
    ]),
  ),
  ...LISTENER_READERS,
  confFile: text,
  as: choice(REPLY_FORMATS),
  logLevel: choice(LOG_LEVELS),
  log: callable<Logger>("debug", "info", "warn", "error"),
  shutdown: callable(),
  signal: callable<AbortSignal>("addEventListener", "throwIfAborted"),
  snapshotSource: callable<SnapshotSource>("snapshot"),
  snapshotSink: callable<SnapshotSink>("apply"),
  cluster: group(CLUSTER_OPTIONS),
  backend: readBackend,
  redisFiles: redisFilesOption,
  capabilities: capabilityList,
  ...Object.fromEntries(
    CLUSTER_FLAGS.map(({ name, option }) => [optionOf(name), CLUSTER_OPTIONS[option]]),
  ),
  ...SETTING_READERS,
  data: pathOrFalse,
  ...REDIS_READERS,
  logfile: (_, at) => {
    throw new SettingError(
      at,
      "only `ringlet serve` writes a log file: pass a logger as the log option",
    );
  },
};

export const NODE_OPTION_NAMES: readonly string[] = Object.keys(READERS);

const refuseAutopilot = (_: unknown, at: string): never => {
  throw new SettingError(
    at,
    "this option needs the autopilot: use joinCluster() instead of createNode()",
  );
};
const AUTOPILOT_READERS: OptionTable = {
  discover: refuseAutopilot,
  bootstrap: refuseAutopilot,
  replaceAfterMs: refuseAutopilot,
  machine: refuseAutopilot,
};

const NAMING = {
  alsoCalled: {
    ...KEY_NAMES,
    ...REDIS_NAMES,
    host: "listen",
    address: "listen",
    connect: 'role: "edge" together with connect',
    seeds: "dynSeeds",
  },
  hint: "options are named after the flags of `ringlet serve --help all`, in camel case",
};

/**
 * Merges the `cluster` option with the top-level cluster options. Returns undefined for a
 * standalone node.
 */
function clusterAmong(options: FoundOptions): IncompleteCluster | undefined {
  const cluster: Record<string, unknown> = { ...options.cluster };
  let first = options.cluster === undefined ? undefined : "cluster";
  for (const { name, option } of CLUSTER_FLAGS) {
    const flat = optionOf(name);
    if (options[flat] === undefined) continue;
    if (cluster[option] !== undefined) {
      throw new SettingError(flat, `duplicates cluster.${option}: set only one of them`);
    }
    cluster[option] = options[flat];
    first ??= flat;
  }
  if (first === undefined) return undefined;
  const { secretFile, previousSecretFile, seedProvider, dnsServer, ...rest } =
    cluster as ClusterFound;
  const tokens = rest.tokens ?? (rest.peers && []) ?? (rest.join && TOKENS_TO_COME);
  if (tokens === undefined) {
    throw new SettingError(
      first,
      'a cluster member needs tokens: also set tokens, for example to "0", or list the members in peers',
    );
  }
  if (secretFile !== undefined && rest.secret !== undefined) {
    throw new SettingError("secretFile", "the secret is also set directly: set only one of them");
  }
  if (previousSecretFile !== undefined && rest.previousSecret) {
    throw new SettingError(
      "previousSecretFile",
      "the previous secret is also set directly: set only one of them",
    );
  }
  const bound = peerHostOf(options.bind);
  const host = bound ?? DEFAULT_PEER_LISTEN.host;
  return {
    options: { ...rest, tokens, listen: rest.listen ?? { ...DEFAULT_PEER_LISTEN, host } },
    ...(rest.peers && { listenSource: rest.listen ? "dyn-listen" : bound ? "bind" : "default" }),
    secretFile,
    previousSecretFile,
    security: undefined,
    seedSource:
      seedProvider &&
      seedSourceOf(seedProvider, (name) => process.env[name] || undefined, dnsServer),
  };
}
