/**
 * Decides whether a cluster is strict or a ring, for a node that has no stored membership. The mode
 * belongs to the cluster, so a node that does not choose one takes that of the other members.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { canonicalStrict } from "../../base/settings/strict-value.ts";
import { readDocument } from "../../cluster/membership/document.ts";
import type { Sighting } from "../../cluster/membership/peer-survey.ts";
import {
  type ClusterOptions,
  DEFAULT_HASH,
  SLOT_HASH_TAG,
} from "../../cluster/placement/cluster-options.ts";
import {
  DEFAULT_REPLICAS,
  datacentersOf,
  type PeerList,
} from "../../cluster/placement/peer-list.ts";
import type { HashName } from "../../codec/hash.ts";
import type { HelloFacts } from "../../link/link.ts";

/** What a node knows about the mode before it has met another node. */
export interface ModeBasis {
  readonly options: Pick<ClusterOptions, "hash" | "hashTag" | "replicas" | "machine">;
  /** The settings that the user has set explicitly. */
  readonly given: Partial<SettingValues>;
  /** The value of `--strict` that the directory or the runtime calls for, if any. */
  readonly impliedStrict?: string | undefined;
}

/** The properties of a cluster that its founders must agree on. */
export interface ClusterMode {
  /** The value of `--strict`, which is empty for a ring. */
  readonly strict: string;
  readonly hasShards: boolean;
  readonly hash: HashName;
  /** See TopologyDocument.replicas. */
  readonly replicas: number | undefined;
  /** True if another node has decided the mode. */
  readonly isAdopted: boolean;
}

/** Returns the value of `--strict` that the node itself calls for, or undefined if there is none. */
export function ownStrict({ options, given, impliedStrict }: ModeBasis): string | undefined {
  const strict = given.strictDatabases ?? impliedStrict;
  if (strict !== undefined) return canonicalStrict(strict);
  if (given.strictShards === true) return "all";
  const needsRing = given.cache === true || given.linkFraming === "1" || options.machine?.isAlone;
  return needsRing ? "" : undefined;
}

/** Returns the mode of a node's cluster, given the nodes that it has found. */
export function modeOf(basis: ModeBasis, sightings: readonly Sighting[] = []): ClusterMode {
  const { options, given } = basis;
  const hellos = sightings.flatMap(({ hello }) => hello ?? []);
  const decider =
    hellos.find(({ state }) => state.isFounding !== true) ??
    hellos.find(({ state }) => state.isModeOpen !== true);
  const theirs = decider && strictIn(decider);
  const strict = ownStrict(basis) ?? theirs ?? "all";
  // A founder that reports `isModeOpen` derives its layout as this node does. Two such founders
  // could otherwise exchange their layouts forever.
  const model = hellos.find(
    (hello) => !("isModeOpen" in hello.state) && strictIn(hello) === strict,
  );
  const document = readDocument(model?.state.document);
  const allowsSlots = (options.hashTag ?? SLOT_HASH_TAG) === SLOT_HASH_TAG;
  const usualHash = strict === "all" && allowsSlots ? "slot" : DEFAULT_HASH;
  return {
    strict,
    hasShards: given.strictShards ?? (theirs === strict && decider!.state.hasShards === true),
    hash: options.hash ?? (document?.hash as HashName | undefined) ?? usualHash,
    replicas: options.replicas ?? (document ? document.replicas : DEFAULT_REPLICAS),
    isAdopted: decider !== undefined,
  };
}

/** Returns the value of `--strict` in a node's hello. */
export const strictIn = ({ state }: HelloFacts): string =>
  canonicalStrict(typeof state.strict === "string" ? state.strict : "");

/**
 * Explains why the options of a new cluster suggest a ring, and asks for the mode. Returns undefined
 * if the cluster can be strict without the user saying so.
 */
export function modeQuestion(
  basis: ModeBasis,
  list: PeerList | undefined,
  advice?: Advice,
): string | undefined {
  // Only a strict cluster can use a bucket.
  if (ownStrict(basis) !== undefined || basis.given.bucket) return undefined;
  const sign = ringSetting(basis.given, advice) ?? (list && ringLayout(list, advice));
  if (sign === undefined) return undefined;
  return `a new cluster with ${sign} needs a mode, and none was formed. Start all members with --strict all (strict: true) for a linearizable cluster in which every member stores all keys, or with --strict no (strict: false) for an eventually consistent ring`;
}

function ringSetting(given: ModeBasis["given"], advice: Advice | undefined): string | undefined {
  const flags = {
    "--read-consistency": given.readConsistency,
    "--write-consistency": given.writeConsistency,
    "--counters": given.counters,
  };
  const flag = Object.entries(flags).find(([, value]) => value)?.[0];
  return flag && flagName(advice, flag);
}

function ringLayout(list: PeerList, advice: Advice | undefined): string | undefined {
  const { length } = list.peers;
  if (list.machines !== undefined) return "--members";
  if (datacentersOf(list).size > 1) return "several datacenters";
  if (length === 2) return "two members";
  if (length <= list.replicas) return undefined;
  return `more members (${length}) than replicas (${flagName(advice, "--replicas")} ${list.replicas})`;
}
