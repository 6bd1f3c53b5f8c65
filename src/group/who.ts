/** Who is in a group, and who votes in a new one: the same on all nodes, from what they are configured with and from who has joined and left since. */
import { RingletError } from "../base/errors.ts";
import type { GroupDefinition } from "./definition.ts";
import type { GroupSettings } from "./own-settings.ts";

/** The nodes that may be in groups, as they are now. */
export interface GroupPlaces {
  /** This node. */
  readonly self: string;
  /** All of them, in the order in which they are asked to vote. */
  readonly order: readonly string[];
  /** Those of them that join now, and those that leave; left out: none do. */
  readonly coming?: readonly string[] | undefined;
  readonly going?: readonly string[] | undefined;
  /** Whether those that join may not have started: nothing follows them yet. */
  readonly isWaiting?: boolean | undefined;
  /** Whether nodes have joined or left since the beginning. Groups look after their voters by themselves then. */
  readonly haveChanged?: boolean | undefined;
}

export interface GroupWho {
  readonly members: readonly string[];
  /** Members that never vote or lead. */
  readonly readers: readonly string[];
  /** Members that may vote, and do not leave. */
  readonly candidates: readonly string[];
  /** Nodes that the group begins with as voters. It has as many later on, too. */
  readonly founders: readonly string[];
  /** Whether the founders are others before the present change of the nodes than after it: nobody begins a group then. */
  readonly isChanging: boolean;
  /** Whether the leader finds others to vote for those that leave. */
  readonly followsMembers: boolean;
  /** Whether a node could vote that is to join. */
  mayVote(node: string): boolean;
}

/** As it is now: another object where it has changed. */
export type WhoNow = () => GroupWho;

/** `settings`: those of the group. */
export function whoIsIn(
  { options }: GroupDefinition,
  { self, order, coming = [], going = [], haveChanged = false, isWaiting }: GroupPlaces,
  settings: GroupSettings,
): GroupWho {
  // A node that is alone is all there is, whatever places its program names.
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
  return {
    members,
    readers,
    candidates,
    founders,
    followsMembers: haveChanged,
    isChanging: founders.join("\n") !== before.join("\n"),
    mayVote: (node) =>
      (options.members === undefined || isNamed(node, options.members)) && !isNamed(node, reading),
  };
}

/** All of them vote, for ever if `haveChanged` is left out. */
export const onlyWith = (members: readonly string[], haveChanged = false): GroupWho => ({
  members,
  readers: [],
  candidates: members,
  founders: members,
  isChanging: false,
  followsMembers: haveChanged,
  mayVote: () => true,
});

/** whoIsIn() for the places as they are at each call; `places` returns another object when they have changed. */
export function whoNow(
  definition: GroupDefinition,
  places: () => GroupPlaces,
  settings: GroupSettings,
): WhoNow {
  let seen: GroupPlaces | undefined;
  let who: GroupWho;
  return () => {
    const now = places();
    if (now !== seen) who = whoIsIn(definition, now, settings);
    seen = now;
    return who;
  };
}

/** Throws RingletError GROUP_NO_VOTERS where nobody may vote. */
export function requireVoters(
  { name }: GroupDefinition,
  { founders, members }: GroupWho,
  { order }: GroupPlaces,
): void {
  if (founders.length > 0) return;
  throw new RingletError(
    "GROUP_NO_VOTERS",
    `nobody votes in the group ${name}: its members are ${members.join(", ") || "none"}, and those only read. Members are called ${order.join(", ")}`,
  );
}

function foundersAmong(candidates: readonly string[], voters: number): readonly string[] {
  const most = Math.min(voters, candidates.length);
  // An even number needs as many for a majority as the next odd one, and loses it sooner.
  return candidates.slice(0, most % 2 === 0 ? most - 1 : most);
}

/** Datacenters, racks and members that a setting names. */
const placesIn = (setting: string): readonly string[] =>
  setting.split(/[\s,]+/).filter((place) => place !== "");

/** Whether a member is one of these, or in one of them. */
const isNamed = (member: string, places: readonly string[]): boolean =>
  places.some((place) => member === place || member.startsWith(`${place}/`));
