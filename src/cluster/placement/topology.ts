/**
 * Builds and validates the topology: the members of a cluster, in an order that is the same on
 * every node.
 */

import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { nearestOf } from "../../base/nearest.ts";
import { CodecError } from "../../codec/codec-error.ts";
import { HASH_NAMES, type HashName, wordsOf } from "../../codec/hash.ts";
import { NEGATIVE_SIGNUM, parseToken, type Token } from "../../codec/token.ts";
import { meansNoSecret } from "../../link/first-secret.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import {
  type ClusterOptions,
  DEFAULT_CLUSTER_NAME,
  DEFAULT_DATACENTER,
  DEFAULT_HASH,
  DEFAULT_RACK,
  DISTRIBUTIONS,
  type Distribution,
  SLOT_HASH_TAG,
} from "./cluster-options.ts";
import { digestOf } from "./digest.ts";
import { type Datacenter, type Member, memberIdOf } from "./member.ts";
import { ringPosition } from "./position.ts";
import { parseSeed, type Seed, shown, splitTokens } from "./seed.ts";
import { buildSlices, type RackSlices } from "./slices.ts";

export type { Datacenter, Member, Rack } from "./member.ts";

/** The configured layout of a cluster. */
export interface Topology {
  readonly cluster: string;
  readonly hash: HashName;
  /** The hash function that the cluster was configured with, if it has since switched to "slot". */
  readonly formerHash?: string | undefined;
  /**
   * The bytes that open and close the hashed part of a key. Undefined if the whole key is hashed.
   */
  readonly hashTag: readonly [open: number, close: number] | undefined;
  readonly distribution: Distribution;
  /** Ordered by index, which is the same on every node. The indexes may have gaps. */
  readonly members: readonly Member[];
  /** The members that left most recently. */
  readonly former?: readonly Member[] | undefined;
  /** Returns the member with an index, including one that has recently left. */
  memberAt(index: number): Member | undefined;
  /** The members grouped by datacenter and rack, sorted by name. */
  readonly datacenters: readonly Datacenter[];
  /** This node. */
  readonly self: Member;
  /** The tables of all racks with "random_slicing". Empty with "vnode". */
  readonly slices: readonly RackSlices[];
  /** The ranges that are moving to other members. Undefined if there are none. */
  readonly moving?: Moving | undefined;
  /**
   * Identifies the topology. Two digests are equal if the cluster name, hash function, hash tag,
   * distribution and slices are equal, and so are the members' datacenters, racks and tokens.
   * Addresses are excluded, because a peer may have different addresses for different members.
   */
  readonly digest: string;
  /** The digest of the originally configured cluster, if members have joined or left since. */
  readonly origin?: string | undefined;
}

/** The moving ranges. While a range moves, both its current and its new owners receive writes. */
export interface Moving {
  /**
   * The ring positions, in ascending order, of the owners that serve no reads: first the new
   * owners, and later the former ones. Racks in which nothing moves are omitted.
   */
  readonly tokens: ReadonlyMap<Member, readonly bigint[]>;
  /** The racks to which these positions belong, by index, for members that change their rack. */
  readonly racks?: Readonly<Record<string, string>> | undefined;
  /** True if this node holds all data of the ranges for which it is an additional owner. */
  answers: boolean;
}

/** The replicas of a range of tokens. */
export interface ReplicaSet {
  /**
   * The replicas in this node's datacenter, including this node if it is one, in the range's fixed
   * order.
   */
  readonly local: readonly Member[];
  /** The replicas in each other datacenter. The first one is preferred. */
  readonly remote: readonly (readonly Member[])[];
  /**
   * The additional owners that receive writes while the range moves: first those in this
   * datacenter, then those in each other datacenter. Each adds one to the acknowledgements that a
   * write needs there, so the write reaches a quorum of the current owners and a quorum of the new
   * ones.
   */
  readonly beside?: readonly (readonly Member[])[] | undefined;
}

/**
 * Returns a set's additional owners in a datacenter. 0 is this node's datacenter, and the others
 * start at 1.
 */
export const besideOf = ({ beside }: ReplicaSet, datacenter = 0): readonly Member[] =>
  beside?.[datacenter] ?? [];

/** Returns all members in this node's datacenter that receive a set's writes. */
export function takersOf(set: ReplicaSet): readonly Member[] {
  return set.beside === undefined ? set.local : [...set.local, ...besideOf(set)];
}

/**
 * Returns, for each other datacenter, the members of which one is sent a write and passes it on. A
 * joining datacenter has no replicas yet, so its additional owners are used.
 */
export const receiversOf = (set: ReplicaSet): readonly (readonly Member[])[] =>
  set.beside === undefined
    ? set.remote
    : set.remote.map((replicas, i) => (replicas.length > 0 ? replicas : besideOf(set, i + 1)));

/** Returns a set without the other datacenters. */
export function withinDatacenter({ local, beside }: ReplicaSet): ReplicaSet {
  return { local, remote: [], ...(beside && { beside: beside.slice(0, 1) }) };
}

/** Returns the highest member index plus 1. Members that have left leave gaps. */
export const indexesIn = ({ members }: Pick<Topology, "members">): number =>
  members.at(-1)!.index + 1;

/** The maximum number of members in a cluster. */
export const MAX_MEMBERS = 1023;
/**
 * The maximum number of members that one node sends a write to: the other replicas in its
 * datacenter, and one member in each other datacenter.
 */
export const MAX_LINKS_PER_SET = 28;
/** The maximum number of tokens of one member. */
export const MAX_TOKENS_PER_MEMBER = 1024;
/** The minimum length of a cluster's secret, in characters. */
export const MIN_SECRET_LENGTH = 16;
/** The maximum length of the name of a cluster, datacenter or rack, in characters. */
export const MAX_NAME_LENGTH = 128;

/**
 * Builds the topology from a node's configuration. Throws a RingletError that says what to change:
 * BAD_NAME, BAD_HASH, BAD_HASH_TAG, BAD_DISTRIBUTION, BAD_SLICES, BAD_SECRET, BAD_SEED, BAD_TOKEN,
 * DUPLICATE_TOKEN (within a rack), DUPLICATE_ADDRESS, TOO_MANY_MEMBERS, TOO_MANY_TOKENS or
 * TOO_MANY_REPLICAS.
 */
export function buildTopology(options: ClusterOptions, advice?: Advice): Topology {
  const cluster = checkName("cluster", options.name ?? DEFAULT_CLUSTER_NAME);
  const hash = checkHash(options.hash ?? DEFAULT_HASH);
  const hashTag = readHashTag(
    hash === "slot" ? slotHashTag(options.hashTag, advice) : options.hashTag,
  );
  const distribution = checkDistribution(options.distribution ?? "vnode");
  checkSecret(options.secret);
  checkPreviousSecret(options, advice);

  const own = readMember(ownSeed(options), hash);
  const others = (options.seeds ?? [])
    .map((text) => readMember(parseSeed(text), hash))
    .filter((member) => !isSame(member, own));
  const drafts = [own, ...others].sort(byPlace);
  if (drafts.length > MAX_MEMBERS) {
    throw new RingletError(
      "TOO_MANY_MEMBERS",
      `the cluster has ${drafts.length} members, more than ${MAX_MEMBERS}: leave some out`,
    );
  }
  // Members are numbered by datacenter, rack and first token, so equal configurations give equal
  // indexes.
  const members = drafts.map((draft, index): Member => ({ index, ...draft }));
  checkAddresses(members);
  checkTokens(members);
  const datacenters = groupByPlace(members);
  checkReplicas(datacenters);
  const slices = readSlices(options, distribution, datacenters);
  const digestWith = (hashLabel: string): string =>
    digestOf([
      ["ringlet topology 1", cluster, hashLabel, distribution, ...(hashTag ?? []).map(String)],
      ...members.map(({ datacenter, rack, tokenTexts }) => [datacenter, rack, ...tokenTexts]),
      ...slices.flatMap(({ slices }) =>
        slices.map(({ end, member }) => [String(end), String(member.index)]),
      ),
    ]);
  return {
    cluster,
    hash,
    hashTag,
    distribution,
    members,
    memberAt: (index) => members[index],
    datacenters,
    self: members[drafts.indexOf(own)]!,
    slices,
    digest: digestWith(HASH_LABELS[hash] ?? hash),
  };
}

/**
 * The names of hash functions in digests, where they differ from the option values. Nodes that
 * place keys differently must have different digests.
 */
const HASH_LABELS: { readonly [name in HashName]?: string } = {
  hsieh: "hsieh unsigned",
  hsieh_signed: "hsieh",
};

type Draft = Omit<Member, "index">;

function ownSeed(options: ClusterOptions): Seed {
  const { tokens } = options;
  return {
    address: options.advertise ?? options.listen,
    datacenter: options.datacenter ?? DEFAULT_DATACENTER,
    rack: options.rack ?? DEFAULT_RACK,
    tokens: typeof tokens === "string" ? splitTokens(tokens) : tokens,
  };
}

function readMember(seed: Seed, hash: HashName): Draft {
  const { address, tokens: texts } = seed;
  const datacenter = checkName("datacenter", seed.datacenter);
  const rack = checkName("rack", seed.rack);
  if (texts.length > MAX_TOKENS_PER_MEMBER) {
    throw new RingletError(
      "TOO_MANY_TOKENS",
      `${formatHostPort(address)} has ${texts.length} tokens, more than ${MAX_TOKENS_PER_MEMBER}: give it fewer`,
    );
  }
  const read = texts.map((text) => readToken(text, hash, address));
  const tokens = read.toSorted((a, b) => compareBigints(ringPosition(a), ringPosition(b)));
  const firstToken = read[0] && wordIn(read[0]);
  const tokenTexts = tokens.map(formatToken);
  const id = memberIdOf({ datacenter, rack, tokenTexts });
  return { id, address, datacenter, rack, tokens, tokenTexts, firstToken };
}

function wordIn({ signum, words }: Token): number | undefined {
  const isOneWord = signum !== NEGATIVE_SIGNUM && words.slice(0, -1).every((word) => word === 0);
  return isOneWord ? words.at(-1) : undefined;
}

function readToken(text: string, hash: HashName, address: PeerAddress): Token {
  try {
    return parseToken(text, wordsOf(hash));
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
    throw new RingletError("BAD_TOKEN", `${formatHostPort(address)}: ${error.message}`, {
      cause: error,
    });
  }
}

function formatToken({ signum, words }: Token): string {
  const value = words.reduce((sum, word) => (sum << 32n) | BigInt(word), 0n);
  return signum === NEGATIVE_SIGNUM ? `-${value}` : String(value);
}

function isSame(a: Draft, b: Draft): boolean {
  return (
    a.datacenter === b.datacenter &&
    a.rack === b.rack &&
    a.address.host === b.address.host &&
    a.address.port === b.address.port &&
    a.tokenTexts.join(",") === b.tokenTexts.join(",")
  );
}

function byPlace(a: Draft, b: Draft): number {
  return (
    compareTexts(a.datacenter, b.datacenter) ||
    compareTexts(a.rack, b.rack) ||
    compareBigints(ringPosition(a.tokens[0]!), ringPosition(b.tokens[0]!))
  );
}

/** Compares by code units, so that the order does not depend on the locale. */
function compareTexts(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function compareBigints(a: bigint, b: bigint): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Groups members by datacenter and rack, in order of first appearance. */
export function groupByPlace(members: readonly Member[]): Datacenter[] {
  const datacenters = new Map<string, Map<string, Member[]>>();
  for (const member of members) {
    const racks = datacenters.get(member.datacenter) ?? new Map<string, Member[]>();
    datacenters.set(member.datacenter, racks);
    const mates = racks.get(member.rack);
    if (mates === undefined) racks.set(member.rack, [member]);
    else mates.push(member);
  }
  return [...datacenters].map(([name, racks]) => ({
    name,
    racks: [...racks].map(([rack, inRack]) => ({ name: rack, members: inRack })),
  }));
}

/**
 * Validates and returns the name of a cluster, datacenter or rack. Throws RingletError BAD_NAME.
 */
export function checkName(what: string, name: string): string {
  if (name.length <= MAX_NAME_LENGTH && /^[^\s:$|,\p{Cc}]+$/u.test(name)) return name;
  throw new RingletError(
    "BAD_NAME",
    `${shown(name)} cannot be the name of a ${what}: use 1 to ${MAX_NAME_LENGTH} characters, without space and : $ | ,`,
  );
}

function checkHash(hash: string): HashName {
  const found = HASH_NAMES.find((name) => name === hash);
  if (found !== undefined) return found;
  throw new RingletError(
    "BAD_HASH",
    `there is no hash function ${shown(hash)}: use one of ${HASH_NAMES.join(", ")}${nearestOf(hash, HASH_NAMES)}`,
  );
}

function checkDistribution(distribution: string): Distribution {
  const found = DISTRIBUTIONS.find((name) => name === distribution);
  if (found !== undefined) return found;
  throw new RingletError(
    "BAD_DISTRIBUTION",
    `there is no distribution ${shown(distribution)}: use one of ${DISTRIBUTIONS.join(", ")}${nearestOf(distribution, DISTRIBUTIONS)}`,
  );
}

export function checkSecret(secret: string | undefined): void {
  if (secret === undefined || secret.length >= MIN_SECRET_LENGTH) return;
  throw new RingletError(
    "BAD_SECRET",
    `the secret of the cluster has ${secret.length} characters: use at least ${MIN_SECRET_LENGTH} random characters`,
  );
}

/** Throws RingletError BAD_SECRET. */
export function checkPreviousSecret(
  { secret, previousSecret }: ClusterOptions,
  advice?: Advice,
): void {
  if (!previousSecret) return;
  if (secret === undefined) {
    throw new RingletError(
      "BAD_SECRET",
      `a previous cluster secret is set, but no new one: also set ${advice?.secretOption ?? "RINGLET_CLUSTER_SECRET, --cluster-secret-file or the option secret"}`,
    );
  }
  if (meansNoSecret(previousSecret)) return;
  if (previousSecret.length < MIN_SECRET_LENGTH || previousSecret.trim() === "") {
    throw new RingletError(
      "BAD_SECRET",
      `the previous cluster secret has fewer than ${MIN_SECRET_LENGTH} characters: set it to the secret that the cluster has used so far, to the word none if the cluster has had no secret, or remove it`,
    );
  }
}

/** Returns the hash tag of Redis Cluster, and throws if another one is configured. */
function slotHashTag(tag = SLOT_HASH_TAG, advice?: Advice): string {
  if (tag === SLOT_HASH_TAG) return tag;
  throw new RingletError(
    "BAD_HASH_TAG",
    `the hash function slot needs the hash tag {} of Redis Cluster, and the hash tag is ${shown(tag)}: omit ${flagName(advice, "--hash-tag")}, or choose another ${flagName(advice, "--hash")}`,
  );
}

function readHashTag(tag: string | undefined): Topology["hashTag"] {
  if (tag === undefined || tag === "") return undefined;
  if (!/^[\x21-\x7e]{2}$/.test(tag)) {
    throw new RingletError(
      "BAD_HASH_TAG",
      `${shown(tag)} is not a hash tag: give the two ASCII characters that open and close it, as in {}`,
    );
  }
  return [tag.charCodeAt(0), tag.charCodeAt(1)];
}

function readSlices(
  options: ClusterOptions,
  distribution: Distribution,
  datacenters: readonly Datacenter[],
): RackSlices[] {
  if (distribution === "random_slicing") return buildSlices(options.slices ?? [], datacenters);
  if (options.slices === undefined || options.slices.length === 0) return [];
  throw new RingletError(
    "BAD_SLICES",
    "slices are given, but the distribution is vnode: set it to random_slicing, or leave them out",
  );
}

function checkAddresses(members: readonly Member[]): void {
  const seen = new Map<string, Member>();
  for (const member of members) {
    const address = formatHostPort(member.address);
    const other = seen.get(address);
    if (other !== undefined) {
      throw new RingletError(
        "DUPLICATE_ADDRESS",
        `${address} is the address of two members, with the tokens ${other.tokenTexts} and ${member.tokenTexts}: correct one of them`,
      );
    }
    seen.set(address, member);
  }
}

function checkTokens(members: readonly Member[]): void {
  const seen = new Map<string, Member>();
  for (const member of members) {
    for (const [i, token] of member.tokens.entries()) {
      const place = `${member.datacenter}:${member.rack}:${ringPosition(token)}`;
      const other = seen.get(place);
      if (other !== undefined) {
        throw new RingletError(
          "DUPLICATE_TOKEN",
          `token ${member.tokenTexts[i]} appears twice in rack ${member.rack} of ${member.datacenter}, at ${formatHostPort(other.address)} and ${formatHostPort(member.address)}: give each member of a rack different tokens`,
        );
      }
      seen.set(place, member);
    }
  }
}

function checkReplicas(datacenters: readonly Datacenter[]): void {
  for (const { name, racks } of datacenters) {
    const links = racks.length - 1 + datacenters.length - 1;
    if (links > MAX_LINKS_PER_SET) {
      throw new RingletError(
        "TOO_MANY_REPLICAS",
        `a key has ${racks.length} replicas in ${name} (one for each rack) and there are ${datacenters.length - 1} other datacenters: a node writes to at most ${MAX_LINKS_PER_SET}, so use fewer racks or datacenters`,
      );
    }
  }
}
