// Converts the cluster flags and environment variables of `ringlet serve` into node options.

import { RingletError } from "../../base/errors.ts";
import { type HostPort, parseHostPort } from "../../base/host-port.ts";
import {
  type ClusterOptions,
  DISTRIBUTIONS,
  type Distribution,
  MAX_REPLICAS,
} from "../../cluster/placement/cluster-options.ts";
import {
  splitAddresses,
  splitPeers,
  splitSlices,
} from "../../cluster/placement/cluster-readers.ts";
import { readPeerList } from "../../cluster/placement/peer-list.ts";
import { splitSeeds } from "../../cluster/placement/seed.ts";
import type { HashName } from "../../codec/hash.ts";
import { advertisedHost } from "../../conf/advertised-host.ts";
import { peerHostOf } from "../../conf/client-listeners.ts";
import { AUTOPILOT_FLAGS, CLUSTER_FLAGS } from "../../conf/cluster-settings.ts";
import type {
  Configuration,
  MemberConfiguration,
  PeerConfiguration,
} from "../../conf/configuration.ts";
import { dnodeOf, securityOf } from "../../conf/dynomite-links.ts";
import { SEED_PROVIDERS, type SeedSource, seedSourceOf } from "../../conf/seed-source.ts";
import type { IncompleteCluster } from "../../runtime/node/cluster/complete-cluster.ts";
import {
  type Given,
  type GivenFlags,
  quote,
  readChoice,
  readHostPort,
  readNumber,
  UsageError,
} from "../arguments/given.ts";

type ClusterFlag = (typeof CLUSTER_FLAGS)[number]["name"];

/**
 * The environment variable for the cluster secret. There is no flag for it, because other users can
 * read the arguments of a process.
 */
export const SECRET_VARIABLE = "RINGLET_CLUSTER_SECRET";
export const PREVIOUS_SECRET_VARIABLE = "RINGLET_CLUSTER_PREVIOUS_SECRET";

/**
 * Reads the cluster options from flags, environment variables and the configuration file. Returns
 * undefined for a standalone node, which a server with `--members` never is. For `isHome`, see
 * sharesBucket(). The combination of options is validated when the node starts. Throws UsageError.
 */
export function readCluster(
  given: GivenFlags,
  conf: Configuration | undefined = undefined,
  bind: readonly string[] | undefined = undefined,
  hasMembers = false,
  isHome = false,
): IncompleteCluster | undefined {
  const flag = (name: ClusterFlag) => CLUSTER_FLAGS.find((known) => known.name === name)!;
  const last = (name: ClusterFlag): Given | undefined => given.last(flag(name));
  const member: Partial<MemberConfiguration> = conf?.member ?? {};
  const secret = given.variable(SECRET_VARIABLE);
  const previous = given.variable(PREVIOUS_SECRET_VARIABLE);
  const join = given.all(flag("join")).flatMap(({ value }) => splitAddresses(value));
  const hasPeers = (last("peers") ?? member.peers) !== undefined;
  const discover = given.last(AUTOPILOT_FLAGS[0]);
  const placement = last("tokens") ?? last("dyn-seed-provider");
  if (discover !== undefined && placement !== undefined) {
    throw new UsageError(
      `${discover.from} and ${placement.from} cannot be combined; leave one out`,
    );
  }
  const isInstance = isHome || discover !== undefined;
  const replicas = last("replicas");
  if (replicas !== undefined && !hasPeers && !isInstance) {
    throw new UsageError(`${replicas.from} applies only with --peers: give --peers too`);
  }
  // Tokens are derived from --peers, or assigned by the cluster that the node joins.
  const placeholder = hasPeers
    ? []
    : join.length > 0 || isInstance
      ? "0"
      : hasMembers
        ? []
        : undefined;
  const tokens = last("tokens")?.value ?? member.tokens ?? placeholder;
  if (tokens === undefined) {
    const first = CLUSTER_FLAGS.flatMap(({ name }) => last(name) ?? []).at(0) ?? secret ?? previous;
    if (first === undefined) return undefined;
    if (first.from === "--join") {
      throw new UsageError("--join is empty: give the address of a member of the cluster");
    }
    const standalone = first.from.startsWith("--") ? "" : ". For a standalone node, unset it";
    throw new UsageError(
      `${first.from} is for members of a cluster: give --tokens too, as in --tokens 0, or list the members in --peers${standalone}`,
    );
  }
  const secretFile = fileOf(secret, last("cluster-secret-file"), member.secretFile);
  const previousSecretFile = fileOf(
    previous,
    last("cluster-previous-secret-file"),
    member.previousSecretFile,
  );
  /**
   * Returns `{ [key]: value }` from the flag or variable, else from the file, else an empty object.
   */
  const either = <Key extends string, T>(
    key: Key,
    name: ClusterFlag,
    inFile: T | undefined,
    parse: (given: Given) => T,
  ) => {
    const found = last(name);
    const value = found === undefined ? inFile : parse(found);
    return (value === undefined ? {} : { [key]: value }) as { [K in Key]?: T };
  };
  const several = (
    name: ClusterFlag,
    inFile: readonly string[] | undefined,
    split: (text: string) => string[],
  ) => {
    const found = given.all(flag(name));
    return found.length === 0 ? (inFile ?? []) : found.flatMap(({ value }) => split(value));
  };
  const asWritten = ({ value }: Given) => value;
  const unbound =
    last("dyn-listen") === undefined && member.listen !== undefined
      ? member.listen
      : readHostPort(given.lastOrDefault(flag("dyn-listen")));
  const host = last("dyn-listen") === undefined ? peerHostOf(bind) : undefined;
  const listen = host === undefined ? unbound : { ...unbound, host };
  const advertised = conf === undefined ? undefined : hostOfEnvironment(given, conf, listen);
  const options: ClusterOptions = {
    ...either("name", "cluster-name", member.clusterName, asWritten),
    ...either("datacenter", "datacenter", member.datacenter, asWritten),
    ...either("rack", "rack", member.rack, asWritten),
    tokens,
    listen,
    ...either("advertise", "dyn-advertise", advertised ?? member.advertise, readHostPort),
    seeds: several("dyn-seeds", member.seeds, splitSeeds),
    ...(join.length === 0 ? {} : { join }),
    ...(hasPeers && { peers: several("peers", member.peers, splitPeers) }),
    ...either("replicas", "replicas", member.replicas, (found) =>
      readNumber(found, 1, MAX_REPLICAS),
    ),
    ...either("hash", "hash", member.hash, ({ value }) => value as HashName),
    ...either("hashTag", "hash-tag", member.hashTag, asWritten),
    ...either("distribution", "distribution", member.distribution, readDistribution),
    slices: several("slices", member.slices, splitSlices),
    ...(secret === undefined ? {} : { secret: secret.value }),
    ...(previous === undefined ? {} : { previousSecret: previous.value }),
    ...(conf === undefined ? {} : { version1: dnodeOf(conf.peers) }),
  };
  // The caller checks a list from the file, so that the error has its line.
  if (last("peers") !== undefined) checkPeers(options);
  const hasListen = last("dyn-listen") !== undefined || member.listen !== undefined;
  return {
    options,
    ...((hasPeers || hasMembers || isInstance) && {
      listenSource: hasListen ? "dyn-listen" : host ? "bind" : "default",
    }),
    secretFile,
    previousSecretFile,
    security: securityOf(conf?.peers),
    seedSource: readSeedSource(last("dyn-seed-provider"), last("dns-server"), given, conf?.peers),
  };
}

/** Returns the file of a secret, unless a variable holds the secret itself. Throws UsageError. */
function fileOf(
  variable: Given | undefined,
  flag: Given | undefined,
  inConfFile: string | undefined,
): string | undefined {
  if (variable === undefined) return flag?.value ?? inConfFile;
  if (flag === undefined) return undefined;
  throw new UsageError(`${flag.from} and ${variable.from} are both set; leave one out`);
}

function checkPeers(options: ClusterOptions): void {
  try {
    readPeerList(options);
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    throw new UsageError(error.message, { cause: error });
  }
}

/** Returns the advertised address given by Dynomite's environment variables, if any. */
function hostOfEnvironment(
  given: GivenFlags,
  { peers }: Configuration,
  { port }: HostPort,
): HostPort | undefined {
  const found = advertisedHost(peers.env, (name) => given.variable(name)?.value);
  if (found === undefined) return undefined;
  const { variable, host } = found;
  const address = parseHostPort(host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`);
  if (address !== undefined) return address;
  throw new UsageError(
    `${variable} cannot be ${quote(host)}: give the name or address by which other members reach this node`,
  );
}

function readSeedSource(
  provider: Given | undefined,
  dnsServer: Given | undefined,
  given: GivenFlags,
  peers: PeerConfiguration | undefined,
): SeedSource | undefined {
  try {
    return seedSourceOf(
      provider === undefined
        ? (peers?.seedProvider ?? "simple_provider")
        : readChoice(provider, SEED_PROVIDERS),
      (name) => given.variable(name)?.value,
      dnsServer === undefined ? peers?.dnsServer : readHostPort(dnsServer),
    );
  } catch (error) {
    if (!(error instanceof RingletError)) throw error;
    throw new UsageError(error.message, { cause: error });
  }
}

function readDistribution(given: Given): Distribution {
  return readChoice({ ...given, value: given.value.replace("-", "_") }, DISTRIBUTIONS);
}
