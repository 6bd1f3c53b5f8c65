/**
 * Determines the members of a group and its initial voters. The result depends only on the
 * configuration and on the cluster's membership changes, so it is the same on all nodes.
 */
import { RingletError } from "../../base/errors.ts";
import type { GroupDefinition } from "../definition.ts";
import type { GroupSettings } from "../own-settings.ts";

/** The nodes that can currently be members of groups. */
export interface GroupPlaces {
  /** The name of this node. */
  readonly self: string;
  /** All nodes, in the order of preference for becoming voters. */
  readonly order: readonly string[];
  /**
   * The nodes that are joining the cluster. `going` lists the nodes that are leaving. Default:
   * none.
   */
  readonly coming?: readonly string[] | undefined;
  readonly going?: readonly string[] | undefined;
  /** True if the joining nodes may not have started, or may be removed again. They get no votes. */
  readonly isWaiting?: boolean | undefined;
  /**
   * True if nodes have ever joined or left the cluster. Groups then manage their voters
   * automatically.
   */
  readonly haveChanged?: boolean | undefined;
  /** True if the autopilot replaces the nodes. */
  readonly isPiloted?: boolean | undefined;
  /** Returns true if a node is connected, and reports that it cannot write to its disk. */
  readonly hasDiskFailure?: ((node: string) => boolean) | undefined;
  /** Returns true if this node may not be accepted as a member by the nodes that it has not heard. */
  readonly isDoubted?: (() => boolean) | undefined;
}

/** Returns a node's name for messages, with the address at which an operator reaches the node. */
export type MemberLabel = (node: string) => string;

export interface GroupMembership {
  readonly members: readonly string[];
  /** The members that never vote or become leader. */
  readonly readers: readonly string[];
  /** The members that may vote and are not leaving. */
  readonly candidates: readonly string[];
  /** The initial voters. The group maintains this number of voters later on. */
  readonly founders: readonly string[];
  /**
   * The second of exactly two candidates, which also votes in a new group. A single voter could
   * otherwise start the group anew while the other member has the data.
   */
  readonly partner?: string | undefined;
  /** True if the current membership change alters the founders. No group may start in that case. */
  readonly isChanging: boolean;
  /** True if the leader automatically replaces voters that leave. */
  readonly followsMembers: boolean;
  readonly isPiloted?: boolean | undefined;
  readonly hasDiskFailure?: GroupPlaces["hasDiskFailure"];
  readonly isDoubted?: GroupPlaces["isDoubted"];
  /** Returns true if a joining node would be allowed to vote. */
  mayVote(node: string): boolean;
}

/** Returns the current membership. Returns a new object after each change. */
export type WhoNow = () => GroupMembership;

/** Computes the membership of a group. `settings` must include the group's overrides. */
export function whoIsIn(
  { options }: Pick<GroupDefinition, "options">,
  places: GroupPlaces,
  settings: GroupSettings,
): GroupMembership {
  const { self, order, coming = [], going = [], haveChanged = false, isWaiting } = places;
  // A standalone node is the only member, whichever members the application has specified.
  if (order.length === 1 && order[0] === self) return onlyWith([self], haveChanged);
  const members =
    options.members === undefined ? order : order.filter((one) => isNamed(one, options.members!));
  const reading = options.readers ?? placesIn(settings.get("groupReaders"));
  const readers = members.filter((one) => isNamed(one, reading));
  const voting = members.filter((one) => !readers.includes(one));
  const without = (absent: readonly string[]) => voting.filter((one) => !absent.includes(one));
  const candidates = without(isWaiting === true ? coming : going);
  const founders = foundersAmong(candidates, settings.get("groupVoters"));
  const before = foundersAmong(without(coming), settings.get("groupVoters"));
  const isPair = !haveChanged && candidates.length === 2 && settings.get("groupVoters") > 1;
  return {
    members,
    readers,
    candidates,
    founders,
    partner: isPair ? candidates[1] : undefined,
    isDoubted: places.isDoubted,
    followsMembers: haveChanged,
    isPiloted: places.isPiloted,
    hasDiskFailure: places.hasDiskFailure,
    isChanging: founders.join("\n") !== before.join("\n"),
    mayVote: (node) =>
      (options.members === undefined || isNamed(node, options.members)) && !isNamed(node, reading),
  };
}

/** Returns the voters with which a new log starts. */
export const firstVoters = ({ founders, partner }: GroupMembership): readonly string[] =>
  partner === undefined ? founders : [...founders, partner];

/**
 * Returns a membership in which all members vote. The voters are fixed unless `haveChanged` is
 * true.
 */
export const onlyWith = (members: readonly string[], haveChanged = false): GroupMembership => ({
  members,
  readers: [],
  candidates: members,
  founders: members,
  isChanging: false,
  followsMembers: haveChanged,
  mayVote: () => true,
});

/**
 * Returns a cached whoIsIn() for the current nodes. `places` must return a new object after each
 * change.
 */
export function whoNow(
  definition: GroupDefinition,
  places: () => GroupPlaces,
  settings: GroupSettings,
): WhoNow {
  let seen: GroupPlaces | undefined;
  let who: GroupMembership;
  return () => {
    const now = places();
    if (now !== seen) who = whoIsIn(definition, now, settings);
    seen = now;
    return who;
  };
}

/** Throws GROUP_NO_VOTERS if no member may vote. */
export function requireVoters(
  { name }: GroupDefinition,
  { founders, members }: GroupMembership,
  { order }: GroupPlaces,
): void {
  if (founders.length > 0) return;
  throw new RingletError(
    "GROUP_NO_VOTERS",
    `the group ${name} has no voters: all of its members (${members.join(", ") || "none"}) are read-only. The members of the cluster are ${order.join(", ")}`,
  );
}

function foundersAmong(candidates: readonly string[], voters: number): readonly string[] {
  const most = Math.min(voters, candidates.length);
  // An even number of voters needs as large a quorum as the next odd number, and loses it sooner.
  return candidates.slice(0, most % 2 === 0 ? most - 1 : most);
}

/** Splits a setting into the datacenters, racks and members that it lists. */
export const placesIn = (setting: string): readonly string[] =>
  setting.split(/[\s,]+/).filter((place) => place !== "");

/** Returns true if a member is listed in `places`, directly or through its rack or datacenter. */
const isNamed = (member: string, places: readonly string[]): boolean =>
  places.some((place) => member === place || member.startsWith(`${place}/`));
