/** The members of a cluster as configured, and the order that every node gives them. */
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { nearestOf } from "../../base/nearest.ts";
import { CodecError } from "../../codec/codec-error.ts";
import { HASH_NAMES, type HashName, wordsOf } from "../../codec/hash.ts";
import { NEGATIVE_SIGNUM, parseToken, type Token } from "../../codec/token.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import {
  type ClusterOptions,
  DEFAULT_CLUSTER_NAME,
  DEFAULT_DATACENTER,
  DEFAULT_HASH,
  DEFAULT_RACK,
  DISTRIBUTIONS,
  type Distribution,
} from "./cluster-options.ts";
import { digestOf } from "./digest.ts";
import { type Datacenter, type Member, memberIdOf } from "./member.ts";
import { ringPosition } from "./position.ts";
import { parseSeed, type Seed, shown, splitTokens } from "./seed.ts";
import { buildSlices, type RackSlices } from "./slices.ts";

export type { Datacenter, Member, Rack } from "./member.ts";

/** A cluster as configured. */
export interface Topology {
  readonly cluster: string;
  readonly hash: HashName;
  /**
   * The bytes that open and close the part of a key that is hashed; undefined: keys have no such
   * part.
   */
  readonly hashTag: readonly [open: number, close: number] | undefined;
  readonly distribution: Distribution;
  /** In the order of their numbers, which need not follow each other: the same on every node. */
  readonly members: readonly Member[];
  /** Members that have left, the last ones of them. */
  readonly former?: readonly Member[] | undefined;
  /** The member with a number, if there is one; also one that has left lately. */
  memberAt(index: number): Member | undefined;
  /** The same members, by name of datacenter and rack. */
  readonly datacenters: readonly Datacenter[];
  /** Which of them this node is. */
  readonly self: Member;
  /** The tables of all racks with "random_slicing"; empty with "vnode". */
  readonly slices: readonly RackSlices[];
  /** Ranges are on their way to other members; undefined: none are. */
  readonly moving?: Moving | undefined;
  /**
   * Tells topologies apart: equal where cluster name, hash, tag, distribution, slices and the
   * members' datacenters, racks and tokens are. Addresses do not count: a peer may be reached by
   * another one from elsewhere.
   */
  readonly digest: string;
  /**
   * With hsieh: the digest of the same cluster with hsieh_signed, which is also that of earlier
   * releases with hsieh.
   */
  readonly signedDigest: string | undefined;
  /** Where members have joined or left since: the digest of the cluster as it was configured. */
  readonly origin?: string | undefined;
}

/** What is on its way: while a range moves, both its present and its next owners take writes. */
export interface Moving {
  /**
   * Of the owners that are not read: the next ones at first, the former ones at the end; racks in
   * which nothing moves are left out. Positions on the ring, ascending.
   */
  readonly tokens: ReadonlyMap<Member, readonly bigint[]>;
  /** Whether this node holds all of what it takes beside the replicas. */
  answers: boolean;
}

/** The replicas of a range of tokens. */
export interface ReplicaSet {
  /**
   * Those in this node's datacenter, in the fixed order of the range (this node among them where it
   * is one).
   */
  readonly local: readonly Member[];
  /** By other datacenter: the replicas there; the first is preferred. */
  readonly remote: readonly (readonly Member[])[];
  /**
   * While the range moves, those that take its writes beside the replicas: in this datacenter, then
   * by other datacenter. Each adds one to what a write needs there. So a quorum of the present
   * owners holds it, and one of the next.
   */
  readonly beside?: readonly (readonly Member[])[] | undefined;
}

/**
 * Those that take writes of a set beside the replicas in this datacenter, or in another one, from 1
 * on.
 */
export const besideOf = ({ beside }: ReplicaSet, datacenter = 0): readonly Member[] =>
  beside?.[datacenter] ?? [];

/** All that take writes of a set in this node's datacenter. */
export function takersOf(set: ReplicaSet): readonly Member[] {
  return set.beside === undefined ? set.local : [...set.local, ...besideOf(set)];
}

/**
 * By other datacenter: those of whom one is told of writes, for the others. A datacenter that comes
 * has no replicas yet.
 */
export const receiversOf = (set: ReplicaSet): readonly (readonly Member[])[] =>
  set.beside === undefined
    ? set.remote
    : set.remote.map((replicas, i) => (replicas.length > 0 ? replicas : besideOf(set, i + 1)));

/** The replicas of a set in this node's datacenter alone. */
export function withinDatacenter({ local, beside }: ReplicaSet): ReplicaSet {
  return { local, remote: [], ...(beside && { beside: beside.slice(0, 1) }) };
}

/** How many indexes there are up to the last member's: some are free where members have left. */
export const indexesIn = ({ members }: Pick<Topology, "members">): number =>
  members.at(-1)!.index + 1;

/** Most members of a cluster. */
export const MAX_MEMBERS = 1023;
/**
 * Most other replicas of a key that one node speaks to: those in its datacenter, and one for each
 * other datacenter.
 */
export const MAX_LINKS_PER_SET = 28;
/** Most tokens of one member. */
export const MAX_TOKENS_PER_MEMBER = 1024;
/** Fewest characters of a cluster's secret. */
export const MIN_SECRET_LENGTH = 16;
/** Longest name of a cluster, datacenter or rack, in characters. */
export const MAX_NAME_LENGTH = 128;

/**
 * The topology that a node's configuration describes. Throws RingletError with what to change:
 * BAD_NAME, BAD_HASH, BAD_HASH_TAG, BAD_DISTRIBUTION, BAD_SLICES, BAD_SECRET, BAD_SEED, BAD_TOKEN,
 * DUPLICATE_TOKEN (within a rack), DUPLICATE_ADDRESS, TOO_MANY_MEMBERS, TOO_MANY_TOKENS,
 * TOO_MANY_REPLICAS.
 */
export function buildTopology(options: ClusterOptions): Topology {
  const cluster = checkName("cluster", options.name ?? DEFAULT_CLUSTER_NAME);
  const hash = checkHash(options.hash ?? DEFAULT_HASH);
  const hashTag = readHashTag(options.hashTag);
  const distribution = checkDistribution(options.distribution ?? "vnode");
  checkSecret(options.secret);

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
  // Numbered by datacenter, rack and first token: alike on every node that is configured alike.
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
    signedDigest: hash === "hsieh" ? digestWith(SIGNED_LABEL) : undefined,
  };
}

/** What members of earlier releases call the hash function that is hsieh_signed here. */
const SIGNED_LABEL = "hsieh";
/**
 * What digests call hash functions, where that is not their name: who places keys otherwise must
 * have another digest.
 */
const HASH_LABELS: { readonly [name in HashName]?: string } = {
  hsieh: "hsieh unsigned",
  hsieh_signed: SIGNED_LABEL,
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

/** By code units: the same order in every locale. */
function compareTexts(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function compareBigints(a: bigint, b: bigint): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** The racks in the order in which their members come. */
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

/** The name of a cluster, datacenter or rack. Throws RingletError BAD_NAME. */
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

function checkSecret(secret: string | undefined): void {
  if (secret === undefined || secret.length >= MIN_SECRET_LENGTH) return;
  throw new RingletError(
    "BAD_SECRET",
    `the secret of the cluster has ${secret.length} characters: use at least ${MIN_SECRET_LENGTH} random characters, or no secret for unencrypted links`,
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
