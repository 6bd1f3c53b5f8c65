// Reads the options of `ringlet serve`. The order of precedence is flags, environment variables,
// the configuration file, and defaults.

import type { BackendOptions } from "../../backend/options.ts";
import { RingletError } from "../../base/errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { LOG_LEVELS, type LogLevel } from "../../base/logger.ts";
import { LOGIN_SETTINGS } from "../../base/settings/requires-auth.ts";
import { confKeyOf, type Setting, wantedBy } from "../../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../../base/settings/setting-table.ts";
import { parseSetting, SettingError } from "../../base/settings/settings.ts";
import { readPeerList } from "../../cluster/placement/peer-list.ts";
import { buildTopology } from "../../cluster/placement/topology.ts";
import type { ListenerChoice } from "../../conf/client-listeners.ts";
import { CLUSTER_FLAGS } from "../../conf/cluster-settings.ts";
import type { Configuration, ConfiguredEntry } from "../../conf/configuration.ts";
import { type Diagnostic, warningOf } from "../../conf/diagnostic.ts";
import { disabledByAny } from "../../conf/disabled-lists.ts";
import { isFromFlag } from "../../conf/node-configuration.ts";
import type { RedisFileNames } from "../../conf/redis/redis-configuration.ts";
import type { IncompleteCluster } from "../../runtime/node/cluster/complete-cluster.ts";
import { KEY_VARIABLE, PASSWORD_VARIABLE } from "../arguments/environment.ts";
import { FLAGS, SERVE_FLAGS } from "../arguments/flags.ts";
import {
  type Given,
  type GivenFlags,
  quote,
  readChoice,
  readHostPort,
  UsageError,
} from "../arguments/given.ts";
import { type AutopilotFlags, readAutopilot, sharesBucket } from "./autopilot-flags.ts";
import { readCluster } from "./cluster-flags.ts";
import { ConfFileError, loadConfiguration, type ReadFile } from "./conf-file.ts";
import { readListeners } from "./listener-flags.ts";
import { DIRECTIVES } from "./redis-flags.ts";
import { chooseStorage } from "./storage.ts";

export interface ServeOptions {
  /** The listeners for Redis clients. */
  readonly listeners: ListenerChoice;
  /** The listen address for memcached clients, if enabled. */
  readonly memcached: HostPort | undefined;
  /** The listen address for gossip JSON peers, if enabled. */
  readonly gossipJson: HostPort | undefined;
  /** The listen address for HTTP and WebSocket clients, if enabled. */
  readonly web: HostPort | undefined;
  /** The listen address of the HTTP endpoints for health, metrics and information, if enabled. */
  readonly stats: HostPort | undefined;
  /** The listen address for incoming snapshots, if enabled. */
  readonly entropy: HostPort | undefined;
  readonly logLevel: LogLevel;
  /** The file to which the log is appended. Undefined for standard error. */
  readonly logFile: string | undefined;
  /** The files of Redis to import at the first start, if there is a redis.conf or `--dir`. */
  readonly redisFiles: RedisFileNames | undefined;
  /** The flags that would turn the data directory off, if the node has that directory by default. */
  readonly memoryFlags?: string | undefined;
  /** True if the node writes the RDB file when it stops even without `save` rules, as redis-server does. */
  readonly savesAtStop?: boolean;
  /** The warnings about the configuration file, the flags of redis-server and the password. */
  readonly warnings: readonly Diagnostic[];
  /** The node's cluster. Undefined for a standalone node. */
  readonly cluster: IncompleteCluster | undefined;
  /** Set for an instance: with --discover, or with --bucket and the cluster secret. */
  readonly autopilot?: AutopilotFlags | undefined;
  /** The backend in proxy mode. Undefined if the node stores the data itself. */
  readonly backend: BackendOptions | undefined;
  /** The settings that differ from their defaults. */
  readonly settings: Partial<SettingValues>;
  /** The configuration file, if one was given. */
  readonly confFile: ServedConfFile | undefined;
}

export interface ServedConfFile {
  readonly path: string;
  /** The name of the pool. Undefined for a redis.conf. */
  readonly pool: string | undefined;
  readonly entries: ReadonlyMap<string, ConfiguredEntry>;
  /** The keys that flags or environment variables override. */
  readonly overridden: ReadonlySet<string>;
  /** Reads all options again from the current contents of the file. Throws UsageError. */
  readonly readAgain: () => ServeOptions;
}

/** The options without the function that reloads them, so that another process can receive them. */
export interface NodeServeOptions extends Omit<ServeOptions, "confFile"> {
  readonly confFile: Omit<ServedConfFile, "readAgain"> | undefined;
}

type ServeFlag = (typeof SERVE_FLAGS)[number]["name"];

/**
 * Reads the options of a node. With `imageDefaults`, the node has the port and the persistence of
 * redis-server even without a file, and these settings as its defaults. Throws UsageError.
 */
export function readServe(
  given: GivenFlags,
  readFile: ReadFile,
  imageDefaults?: Partial<SettingValues>,
): ServeOptions {
  const flag = (name: ServeFlag) => SERVE_FLAGS.find((known) => known.name === name)!;
  const path = given.last(flag("conf-file"))?.value;
  const overridden = keysGiven(given);
  const loaded = loadConfiguration(path, readFile, {
    flags: given.all(DIRECTIVES).map(({ value }) => JSON.parse(value)),
    listeners: readListeners(given),
    given: overridden,
    isRedisServer: imageDefaults !== undefined,
  });
  const { yaml: conf, listeners, entries } = loaded;

  /**
   * Returns the value of the flag or variable, else the value in the file, else the flag's default.
   */
  const read = <T>(name: ServeFlag, inFile: T | undefined, parse: (given: Given) => T): T =>
    given.last(flag(name)) === undefined && inFile !== undefined
      ? inFile
      : parse(given.lastOrDefault(flag(name)));
  // A flag in the spelling of redis-server, such as --appendfsync, also overrides a variable.
  const open = settingNames.filter((name) => !isFromFlag(loaded, confKeyOf(SETTINGS[name])));
  // The key has no flag, because other users can read the arguments of a process.
  const bucketKey = given.variable(KEY_VARIABLE)?.value;
  const chosen = {
    // An empty path or URL usually comes from an unset variable, which chooseStorage() refuses.
    ...(given.hasEmptyVariable("data") && { dataFolder: "" }),
    ...(given.hasEmptyVariable("bucket") && { bucket: "" }),
    ...loaded.settings,
    ...(bucketKey !== undefined && { bucketKey }),
    ...readSettings(given, open),
    ...disabledByAny(loaded.settings, readSettings(given, ["disabledCommands"])),
  };
  // The image accepts remote clients without a password. That excuses no port beside a password.
  const hasLogin = LOGIN_SETTINGS.some((name) => chosen[name]);
  const isMember = ["tokens", "join"].some((name) =>
    given.last(CLUSTER_FLAGS.find((one) => one.name === name)!),
  );
  const settings = {
    ...imageDefaults,
    ...(imageDefaults && hasLogin && isMember && { protectedMode: true }),
    ...chosen,
  };
  // In a YAML file, `dyn_listen` takes precedence over `bind`.
  const isPeerHostSet = conf?.member.listen !== undefined && !overridden.has("bind");
  const bind = isPeerHostSet ? undefined : listeners.bind;
  const hasMembers = Boolean(settings.members);
  const isHome = Boolean(settings.bucket) && !hasMembers && sharesBucket(given, conf);
  const autopilot = readAutopilot(given, isHome);
  const cluster = readCluster(given, conf, bind, hasMembers, isHome);
  if (conf !== undefined && cluster !== undefined) checkCluster(cluster, path!, conf, overridden);
  const logLevel = isFromFlag(loaded, "log_level")
    ? loaded.logLevel!
    : read<LogLevel>("log-level", loaded.logLevel, (level) => readChoice(level, LOG_LEVELS));
  refuseOtherPassword(given, settings.password);
  const memcached = read("memcached-listen", conf?.memcachedListen, readHostPortOrOff);
  const gossipJson = read("gossip-json-listen", conf?.gossipJsonListen, readHostPortOrOff);
  const web = read("web-listen", conf?.webListen, readHostPortOrOff);
  const stats = read("stats-listen", conf?.statsListen, readHostPortOrOff);
  const entropy = read("entropy-listen", conf?.entropyListen, readHostPortOrOff);
  const discovers = autopilot?.discover !== undefined;
  const { dataFolder, memoryFlags } = chooseStorage(given, loaded, settings, discovers);
  return {
    listeners,
    memcached: memcached === "off" ? undefined : memcached,
    gossipJson: gossipJson === "off" ? undefined : gossipJson,
    web: web === "off" ? undefined : web,
    stats: stats === "off" ? undefined : stats,
    entropy: entropy === "off" ? undefined : entropy,
    logLevel,
    logFile: loaded.logFile,
    redisFiles: loaded.redisFiles,
    warnings: [...loaded.diagnostics, ...passwordWarnings(settings.password)],
    cluster,
    autopilot,
    backend: conf?.backend,
    settings: dataFolder === undefined ? settings : { ...settings, dataFolder },
    memoryFlags,
    confFile:
      path === undefined
        ? undefined
        : {
            path,
            pool: conf?.pool,
            entries,
            overridden,
            readAgain: () => readServe(given, readFile, imageDefaults),
          },
  };
}

/**
 * Throws UsageError if only RINGLET_PASSWORD is set. The user most likely meant to protect the
 * node, which would otherwise run without a password.
 */
export function refuseOtherPassword(given: GivenFlags, password: string | undefined): void {
  if (password || given.variable(PASSWORD_VARIABLE) === undefined) return;
  throw new UsageError(
    `${PASSWORD_VARIABLE} is for commands that connect to a node: unset it, or to require a password from clients, set RINGLET_REQUIREPASS`,
  );
}

/** Warns of a final line break. It stays part of the password, because clients may already send it. */
function passwordWarnings(password: string | undefined): Diagnostic[] {
  if (!/[\r\n]$/.test(password ?? "")) return [];
  return [
    warningOf(
      "The password (--requirepass or RINGLET_REQUIREPASS) ends in a line break, so clients that omit the line break get WRONGPASS. If it comes from a file or a Secret, write it with printf %s instead of echo, and restart the node.",
    ),
  ];
}

/** Returns the configuration keys that flags or environment variables set. */
function keysGiven(given: GivenFlags): Set<string> {
  const keys = FLAGS.filter((flag) => given.last(flag) !== undefined).map(({ name }) => {
    const setting = settingNames.find((known) => (SETTINGS[known] as Setting).flag === name);
    return setting === undefined ? name.replaceAll("-", "_") : confKeyOf(SETTINGS[setting])!;
  });
  // `timeout` is Dynomite's name for the same setting.
  if (keys.includes("request_timeout_ms")) keys.push("timeout");
  return new Set(keys);
}

/** Returns the settings that flags or environment variables set. Throws UsageError. */
export function readSettings(
  given: GivenFlags,
  names: readonly SettingName[] = settingNames,
): Partial<SettingValues> {
  const settings: { [N in SettingName]?: SettingValues[SettingName] } = {};
  for (const name of names) {
    const flag = FLAGS.find((known) => known.name === (SETTINGS[name] as Setting).flag);
    const found = flag === undefined ? undefined : given.last(flag);
    if (found !== undefined) settings[name] = readSetting(name, found);
  }
  return settings as Partial<SettingValues>;
}

function readSetting(name: SettingName, { from, value }: Given): SettingValues[SettingName] {
  try {
    return parseSetting(name, value);
  } catch (error) {
    if (!(error instanceof SettingError)) throw error;
    throw new UsageError(
      `${from} cannot be ${quote(value)}: give ${wantedBy(SETTINGS[name], value)}`,
    );
  }
}

function readHostPortOrOff(given: Given): HostPort | "off" {
  return given.value === "off" ? "off" : readHostPort(given);
}

/**
 * Checks that the members and slices are consistent. Reports an error at the configuration key that
 * most likely caused it.
 */
function checkCluster(
  cluster: IncompleteCluster,
  path: string,
  configuration: Configuration,
  overridden: ReadonlySet<string>,
): void {
  try {
    if (cluster.options.peers !== undefined) readPeerList(cluster.options);
    buildTopology(cluster.options);
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    const members = cluster.options.peers === undefined ? "dyn_seeds" : "peers";
    const key = error.code === "BAD_SLICES" ? "slices" : members;
    const entry = overridden.has(key) ? undefined : configuration.entries.get(key);
    if (entry === undefined) throw new UsageError(error.message, { cause: error });
    const { line, column } = entry;
    const message = `${key}: ${error.message}`;
    throw new ConfFileError(path, [{ severity: "error", line, column, key, message }]);
  }
}
