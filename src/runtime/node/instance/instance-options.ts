/** Validates the options of joinCluster(). */
import { type OptionReader, readOptions, wrongOption } from "../../../base/options/options.ts";
import { callable, text, wholeNumber } from "../../../base/options/readers.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { KEY_NAMES } from "../../../base/settings/setting-options.ts";
import {
  type ClusterOptions,
  DEFAULT_PEER_PORT,
} from "../../../cluster/placement/cluster-options.ts";
import { MIN_SECRET_LENGTH } from "../../../cluster/placement/topology.ts";
import { MAX_EXPECTED, REPLACE_AFTER_MS } from "../../../conf/cluster-settings.ts";
import { requireBucketKey } from "../bucket-key.ts";
import { readClusterFiles } from "../cluster/complete-cluster.ts";
import { refuseNoSecret } from "../cluster/require-secret.ts";
import { readWithConfFile } from "../files/conf-file-options.ts";
import { secretCommand } from "../local-shell.ts";
import {
  NODE_OPTION_NAMES,
  type NodeOptions,
  readNodeOptions,
  usesBucket,
} from "../node-options.ts";
import { hasRedisOptions } from "../redis-options.ts";
import { requireStorageChoice } from "../storage-choice.ts";
import { warnVisibly } from "../visible-warning.ts";
import { type Discover, discoveryOf } from "./discovery.ts";
import { type HomeInstanceOptions, readHomeOptions } from "./home/home-options.ts";
import type { JoinClusterOptions } from "./instance-api.ts";

export interface InstanceOptions {
  readonly node: NodeOptions;
  /** Undefined without `discover`. */
  readonly autopilot: AutopilotOptions | undefined;
  /** Set if the data has its home in a bucket. */
  readonly home?: HomeInstanceOptions;
  readonly closeTimeoutMs: number;
}

export interface AutopilotOptions extends Pick<JoinClusterOptions, "replaceAfterMs" | "machine"> {
  readonly discover: Discover;
  readonly bootstrap: NonNullable<JoinClusterOptions["bootstrap"]>;
  readonly cluster: ClusterOptions & { readonly secret: string };
}

/** Fits into the default grace period of Kubernetes, which is 30 s. */
const CLOSE_TIMEOUT_MS = 25_000;

/** Throws SettingError, or RingletError SECRET_UNREADABLE. */
export function readInstanceOptions(given: JoinClusterOptions): InstanceOptions {
  const others = Object.fromEntries(NODE_OPTION_NAMES.map((name) => [name, unchanged]));
  const found = readOptions({ ...others, ...READERS }, given, NAMING) as JoinClusterOptions;
  const { discover, secret, previousSecret, bootstrap, replaceAfterMs, machine, ...rest } = found;
  // Instances ignore the white space around both secrets.
  const previous = previousSecret ?? rest.cluster?.previousSecret;
  const secrets = {
    ...(secret !== undefined && { secret }),
    ...(typeof previous === "string" && { previousSecret: previous.trim() }),
  };
  refuse(rest, NOT_FORWARDED, "an instance serves only Redis clients: remove this option");
  refuse(rest, ["tokens", "peers", "join", "dynSeedProvider"], PLACED);
  const hasPort = (rest.port ?? rest.tlsPort) !== undefined;
  const options = { ...(!hasPort && { listen: false as const }), ...rest };
  if (discover === undefined && usesBucket(rest as NodeOptions["settings"])) {
    // The tokens only make the cluster options valid.
    const cluster = { ...rest.cluster, tokens: "0", ...secrets };
    const read = readNode({ ...options, cluster });
    requireBucketKey(given, read.node);
    return { ...read, autopilot: undefined, home: readHomeOptions(found, read.node) };
  }
  if (discover === undefined) {
    const isForCluster = [
      secret,
      previous || undefined,
      bootstrap,
      replaceAfterMs,
      machine,
      rest.cluster,
    ].some(isSet);
    const standalone = isForCluster ? undefined : readNode(options);
    if (!standalone?.node.settings.dataFolder) throw new SettingError("discover", NO_DISCOVER);
    return { ...standalone, autopilot: undefined };
  }
  if (bootstrap === undefined) throw new SettingError("bootstrap", NO_BOOTSTRAP);
  const hasHost = [rest.dynListen, rest.cluster?.listen, rest.bind].some(isSet);
  const read = readNode({
    ...options,
    ...(!hasHost && { dynListen: { host: "0.0.0.0", port: DEFAULT_PEER_PORT } }),
    // The tokens are a placeholder until the instance is promoted.
    cluster: { ...rest.cluster, tokens: "0", ...secrets },
  });
  const cluster = readClusterFiles(read.node.cluster!);
  refuse(
    cluster,
    ["peers", "join", "seeds", "slices", "distribution", "datacenter", "rack"],
    PLACED,
  );
  if ((cluster.secret?.trim().length ?? 0) < MIN_SECRET_LENGTH)
    throw new SettingError("secret", NO_SECRET);
  refuseNoSecret(cluster);
  requireStorageChoice(given, read.node);
  requireBucketKey(given, read.node);
  const autopilot = {
    discover: discoveryOf(discover, cluster.listen),
    cluster: { ...cluster, secret: cluster.secret!.trim() },
    bootstrap,
    replaceAfterMs,
    machine,
  };
  return { ...read, autopilot };
}

/** Returns the options of a standalone node that needs no data directory. */
export const readStandInOptions = (given: JoinClusterOptions): InstanceOptions => ({
  ...readNode(given),
  autopilot: undefined,
});

function readNode(options: JoinClusterOptions): Omit<InstanceOptions, "autopilot"> {
  const node = hasRedisOptions(options) ? readWithConfFile(options) : readNodeOptions(options);
  const { leaveTimeoutMs = CLOSE_TIMEOUT_MS, leaveOnStop, ...settings } = node.settings;
  if (leaveOnStop === false) {
    throw new SettingError("leaveOnStop", "an instance always hands over: remove this option");
  }
  const unsharded = "every owner is one process with all keys: remove this option";
  refuse(settings, ["members", "memberPort", "strictShards"], unsharded);
  return { node: asPlainMaster({ ...node, settings }), closeTimeoutMs: leaveTimeoutMs };
}

/** An instance moves its clients between owners by itself, so it shows them no other member. */
function asPlainMaster(node: NodeOptions): NodeOptions {
  const { answerAs, clusterEnabled, clusterRedirects, ...settings } = node.settings;
  if (answerAs === "cluster" || answerAs === "sentinel") throw new SettingError("answerAs", PLAIN);
  refuse(settings, ["sentinelPort", "openSentinel"], PLAIN);
  if (clusterEnabled || clusterRedirects) {
    const name = clusterRedirects ? "clusterRedirects" : "clusterEnabled";
    warnVisibly(node.log, "SETTING_NO_EFFECT", `${name} has no effect: ${PLAIN}.`);
  }
  return { ...node, settings: { ...settings, answerAs: "plain" } };
}

/** Throws SettingError if one of the options is enabled. */
function refuse<Options>(options: Options, names: readonly (keyof Options)[], why: string): void {
  for (const name of names) {
    const value = options[name];
    if (Array.isArray(value) ? value.length !== 0 : value && value !== "off") {
      throw new SettingError(String(name), why);
    }
  }
}

const isSet = (value: unknown): boolean => value !== undefined;
const unchanged: OptionReader<unknown> = (value) => value;

const readBootstrap: OptionReader<unknown> = (value, at) => {
  if (value === false) return value;
  if (typeof value !== "object") throw wrongOption(at, "{ expect }, { claim } or false", value);
  const readers = { expect: wholeNumber(1, MAX_EXPECTED), claim: callable() };
  const found = readOptions(readers, value, { at });
  if (Object.keys(found).length === 1) return found;
  throw new SettingError(at, "set either expect or claim");
};

const unsupported =
  (advice: string): OptionReader<never> =>
  (_, at) => {
    throw new SettingError(at, `an instance does not support this option: ${advice}`);
  };

const READERS = {
  discover: unchanged,
  secret: text,
  previousSecret: text,
  bootstrap: readBootstrap,
  replaceAfterMs: wholeNumber(REPLACE_AFTER_MS.min, REPLACE_AFTER_MS.max),
  machine: text,
  confFile: unsupported("pass the settings as options"),
  shutdown: unsupported("pass the function to handleSignals()"),
  capabilities: unsupported("use createNode()"),
  backend: unsupported("run proxy mode with fixed members"),
};

const NAMING = { alsoCalled: KEY_NAMES, hint: "see docs/cluster/autopilot.md for the options" };
const NOT_FORWARDED = [
  "memcachedListen",
  "gossipJsonListen",
  "webListen",
  "entropyListen",
  "snapshotSource",
  "snapshotSink",
] as const;
const PLAIN =
  "an instance always answers as a plain master. Remove this option, and connect plain clients to any instance";
const PLACED = "the autopilot finds and places the members itself: remove this option";
const NO_DISCOVER =
  "set it to a DNS name that resolves to all instances. To share a node between the processes of one machine instead, set data, and omit secret and bootstrap. For one owner whose data is in a bucket, set bucket and secret";
const NO_BOOTSTRAP =
  "required with discover: set { expect: 3 } for the first deployment of three instances, and false afterwards, so that no second cluster can be created";
const NO_SECRET = `discover needs a secret of at least ${MIN_SECRET_LENGTH} characters, because anyone who reaches an instance could otherwise read and change the data. Create it with \`${secretCommand()}\`, and give it to all instances (for ringlet serve, in RINGLET_CLUSTER_SECRET)`;
