/** Collects the broken and slow links that all members report, and counts them against quorums. */
import type { BadLink } from "../../gossip/member-condition.ts";
import {
  type Fault,
  isInTransit,
  operatorAddress,
  type Quorum,
  type SeenMember,
} from "./quorums.ts";

/** A link that stays broken or slow, although both of its members are running. */
export interface BadLinkDescription {
  /** The indexes of the two members, the lower one first. */
  readonly between: readonly [number, number];
  readonly state: BadLink["state"];
}

export function badLinksAmong(members: readonly SeenMember[]): BadLinkDescription[] {
  const running = new Map(members.filter(isRunning).map((view) => [view.member.index, view]));
  const links = new Map<string, BadLinkDescription>();
  for (const [index, view] of running) {
    for (const { to, state } of view.condition?.badLinks ?? []) {
      const other = running.get(to);
      if (other === undefined || (state === "slow" && isOverloaded(other))) continue;
      const between = [Math.min(index, to), Math.max(index, to)] as const;
      if (links.get(`${between}`)?.state !== "broken") links.set(`${between}`, { between, state });
    }
  }
  return [...links.values()];
}

/** The failure detector has no finding about this node. */
const isRunning = (view: SeenMember): boolean =>
  (view.finding?.health ?? "alive") === "alive" && !isInTransit(view);

/** Such a member answers late on a sound link, and is reported as slow itself. */
const isOverloaded = ({ isSlow, condition }: SeenMember): boolean =>
  isSlow === true &&
  Array.isArray(condition?.bottlenecks) &&
  condition.bottlenecks.some((name) => name === "processor" || name === "memory");

/**
 * Returns the quorum without relying on one end of each bad link, because the two ends cannot count
 * on each other. Every member of a datacenter coordinates requests for its replica sets, so a link
 * to such a member counts too.
 */
export function despiteBadLinks(
  quorum: Quorum,
  links: readonly BadLinkDescription[],
  members: readonly SeenMember[],
): Quorum {
  const viewOf = (index: number) => members.find(({ member }) => member.index === index)!;
  const takesPart = (index: number) => quorum.participants.some((one) => one.index === index);
  const isUsed = (index: number) =>
    takesPart(index) || viewOf(index).member.datacenter === quorum.datacenter;
  const relevant = links.filter(({ between }) => between.every(isUsed));
  const countAt = (index: number) =>
    relevant.filter(({ between }) => between.includes(index)).length;
  const faults = new Map<number | undefined, Fault | undefined>(
    quorum.participants.map(({ index, fault }) => [index, fault]),
  );
  for (const { between, state } of relevant) {
    if (between.some((index) => faults.get(index) !== undefined)) continue;
    // The member with the most bad links accounts for all of them.
    const [end] = between.filter(takesPart).sort((one, other) => countAt(other) - countAt(one));
    if (end === undefined) continue;
    const other = operatorAddress(viewOf(between[0] === end ? between[1] : between[0]));
    faults.set(end, { kind: "slow", text: `has a ${state} link to ${other}` });
  }
  const participants = quorum.participants.map((one) => ({ ...one, fault: faults.get(one.index) }));
  return { ...quorum, participants };
}
