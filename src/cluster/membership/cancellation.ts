/**
 * Protects Raft groups from the cancellation of a change that moves the votes together with the
 * data. A cancellation removes the joining members at once, with the votes that they hold.
 */
import { nodeOf } from "../../group/membership/member-id.ts";
import { isAgreed, votersOf } from "../../raft/configuration.ts";
import { holdsVotes, type TopologyChange, type TopologyDocument } from "./document.ts";
import { refused } from "./edits.ts";
import { groupsOf, type Survivor } from "./recovery/reports.ts";

/** A single member that replaces nobody never gets half of a group's votes. */
export const mayMoveMajority = (change: TopologyChange): boolean =>
  !holdsVotes(change) && change.comes.length > (change.goes.length > 0 ? 0 : 1);

/** Throws RING_REFUSED if a group needs the joining members, or may need them at any moment. */
export function requireMajorities(
  { change, members }: TopologyDocument,
  reports: readonly Survivor[],
): void {
  const placesOf = (indexes: readonly number[]) =>
    members.flatMap(({ index, place }) => (indexes.includes(index) ? place : []));
  const [joining, leaving] = [placesOf(change!.comes), placesOf(change!.goes)];
  for (const { name, newest } of groupsOf(reports)) {
    if (newest === undefined) continue;
    const voters = votersOf(newest.configuration).map(nodeOf);
    // The leader may promote these learners while the members decide on the cancellation.
    const learners = reports.filter(
      ({ member: { place }, groups }) =>
        joining.includes(place) &&
        !voters.includes(place) &&
        groups.some((one) => one.name === name),
    ).length;
    const replaced = leaving.filter((place) => voters.includes(place)).slice(0, learners);
    const removed = [...joining, ...replaced];
    const keepsMajority = isAgreed(newest.configuration, (id) => !removed.includes(nodeOf(id)));
    const mayGrow = voters.length === 1 && learners > 1;
    if (keepsMajority && !mayGrow) continue;
    throw refused(
      `the change was not cancelled, because the joining members are taking over the votes of ${name}, which would lose its majority without them. Let the change complete: ringlet member status shows what it waits for. If the joining members are permanently lost, run ringlet group recover first`,
    );
  }
}
