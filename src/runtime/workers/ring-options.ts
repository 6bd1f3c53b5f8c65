/**
 * Chooses between `tokens` and `peers` or `join` for a Durable Object. Releases up to 0.5.0 required
 * tokens and ignored the other two, so an object may have both, and the data of its own ring.
 */
import { RingletError } from "../../base/errors.ts";
import { addressKey } from "../../base/host-port.ts";
import {
  isProvisional,
  readSharedSettings,
  readTopology,
} from "../../cluster/membership/persisted.ts";
import type { ClusterOptions } from "../../cluster/placement/cluster-options.ts";
import { findAt, nameOf, namesOf, readPeerList } from "../../cluster/placement/peer-list.ts";
import { buildTopology } from "../../cluster/placement/topology.ts";
import { listedAddresses } from "../../node-lifecycle/start/meet-cluster.ts";
import { persistedFiles } from "../../store/disk/files.ts";
import type { MemberStart } from "./member-parts.ts";
import { SqlDisk } from "./sql-disk.ts";

export interface RingOptions {
  /** The options that apply. */
  readonly options: ClusterOptions;
  /** True if the object is alone in its own ring, although its options name other members. */
  readonly isSeparate: boolean;
}

type Name = keyof ClusterOptions;

const LAYOUT: readonly Name[] = ["tokens", "seeds", "slices", "distribution"];

const HOW_TO_MERGE =
  "To join, export the data with ringlet snapshot export, send the requests to an object with a new name, and import the data into the ring";

/**
 * Returns the options with which an object starts, and warns about the others. Rejects with
 * RingletError OTHER_CLUSTER or NOT_IN_PEERS, or like readPeerList().
 */
export async function ringOptions(
  given: ClusterOptions,
  start: MemberStart,
  warn: (message: string) => void,
): Promise<RingOptions> {
  const ignore = (names: readonly Name[], reason: string) => {
    for (const name of names.filter((one) => isSet(given, one))) {
      warn(`cluster.${name} has no effect: ${reason}. Remove this option.`);
    }
    return without(given, names);
  };
  ignore(["version1"], "a Durable Object cannot connect to Dynomite nodes");
  if (given.peers === undefined) ignore(["replicas"], "it applies only with cluster.peers");
  const way = (["peers", "join"] as const).find((name) => isSet(given, name));
  const byTokens = without(given, ["peers", "join"]);
  if (way === undefined) return { options: byTokens, isSeparate: false };

  const isFounder = way === "join" && isSet(given, "tokens") && !namesOthers(given, way);
  if (isFounder || (await hasDataFromTokens(start))) {
    const stored = await readTopology(start.persistence);
    if (stored === undefined && !isSet(given, "tokens")) {
      throw new RingletError(
        "OTHER_CLUSTER",
        `nothing was changed: this object has data from a start without cluster.${way}. To read the data, restore the earlier options, including cluster.tokens. ${HOW_TO_MERGE}`,
      );
    }
    const { members } = stored?.document ?? buildTopology(byTokens, start.runtime.advice);
    const isSeparate = members.length === 1 && namesOthers(given, way);
    if (isSeparate) {
      warn(
        `This object has founded its own ring, and has not joined the members in cluster.${way}. It keeps serving its data, but they do not receive its writes, and it does not receive theirs. ${HOW_TO_MERGE}.`,
      );
    } else ignore(["peers", "join"], "this object is already a member through cluster.tokens");
    return { options: byTokens, isSeparate };
  }

  if (way === "join") {
    const options = ignore(LAYOUT, "the ring in cluster.join places this object");
    return { options: without(options, ["peers"]), isSeparate: false };
  }
  const options = ignore([...LAYOUT, "rack", "join"], "cluster.peers places all members");
  const { peers } = readPeerList(options, start.runtime.advice);
  const self = findAt(peers, options.listen);
  if (self === undefined) {
    throw new RingletError(
      "NOT_IN_PEERS",
      `cluster.peers does not contain this object (cluster.advertise is ${nameOf({ address: options.listen })}). It lists ${namesOf(peers)}. Add the object with its port to the list on all members`,
    );
  }
  return { options: { ...options, advertise: self.address }, isSeparate: false };
}

/** Returns true if the object has a table that it has not created with `peers` or `join`. */
async function hasDataFromTokens({ storage, persistence }: MemberStart): Promise<boolean> {
  if ((await readSharedSettings(persistence)) !== undefined) return false;
  if (await isProvisional(persistence)) return false;
  return persistedFiles(new SqlDisk(storage).names()).length > 0;
}

/** Returns false if `peers` or `join` lists only the object itself. */
function namesOthers(options: ClusterOptions, way: "peers" | "join"): boolean {
  const { listen } = options;
  try {
    const listed = listedAddresses({ listen, tokens: [], [way]: options[way] });
    return listed.some((address) => addressKey(address) !== addressKey(listen));
  } catch {
    // An invalid list, which earlier releases accepted, must not make the data unreadable.
    return true;
  }
}

function isSet(options: ClusterOptions, name: Name): boolean {
  const value = options[name];
  return Array.isArray(value) ? value.length > 0 : value !== undefined;
}

function without(options: ClusterOptions, names: readonly string[]): ClusterOptions {
  const others = Object.entries(options).filter(([name]) => !names.includes(name));
  return { listen: options.listen, tokens: [], ...Object.fromEntries(others) };
}
