/**
 * Explains to operators what a membership change is waiting for, as seen from this member, and what
 * they can do about it.
 */
import { namesOf } from "../placement/peer-list.ts";
import { besideOf, type Member, type ReplicaSet } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";
import { isPiloted, type TopologyDocument } from "./document.ts";
import type { Followers } from "./following.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import type { LastWrites } from "./last-writes.ts";
import type { Progress } from "./messages.ts";
import { repairingIn } from "./rack-changes.ts";

export interface WaitingKeeper {
  readonly document: TopologyDocument;
  readonly followers: Followers;
  readonly lastWrites: Pick<LastWrites, "wait" | "silenceText">;
  /** Returns the progress that a member last reported. */
  toldBy(member: Member): Progress | undefined;
}

/** Returns a sentence that explains the wait, or undefined if the change needs no intervention. */
export function waitOf(
  keeper: WaitingKeeper,
  { peers, ring }: Pick<TopologyKeeperParts, "peers" | "ring">,
): string | undefined {
  const { document, followers, lastWrites } = keeper;
  const { change } = document;
  if (change === undefined) return undefined;
  const { members, memberAt } = ring.topology;
  const isDown = (member: Member) => !peers.isUp(member) && !change.givenUp?.includes(member.index);
  const coming = change.comes.flatMap((index) => memberAt(index) ?? []).filter(isDown);
  const canBeCalledOff = change.step !== "reading" && change.step !== "settling";
  const orCancel = canBeCalledOff ? ", or cancel the change with ringlet member cancel" : "";
  if (change.step === "waiting" && coming.length > 0) {
    if (isPiloted(document)) return `it waits for the node of ${namesOf(coming)} to start`;
    return `it waits for ${namesOf(coming)}: start it with --join${orCancel}`;
  }
  const lacksQuorum = ({ local, remote }: ReplicaSet) =>
    [local, ...remote].some(
      (all) => all.length > 0 && !isMajority(all.filter((one) => !isDown(one)).length, all.length),
    );
  // The change needs all members that take over keys, and a majority of the current owners.
  const needed = ring.sets.flatMap((set) => [
    ...besideOf(set),
    ...(set.beside?.slice(1).flat() ?? []),
    ...(lacksQuorum(set) ? [...set.local, ...set.remote.flat()] : []),
  ]);
  const repairing = repairingIn(document).flatMap(({ index }) => memberAt(index) ?? []);
  const allDown = [...new Set([...needed, ...repairing])].filter(isDown);
  const staying = allDown.filter((member) => !change.goes.includes(member.index));
  const { silenceText } = lastWrites;
  if (staying.length === 0 && silenceText !== undefined) return silenceText;
  // The ranges of a leaving member cannot be copied if they have no majority without it.
  const down = staying.length === 0 && canBeCalledOff ? allDown : staying;
  if (down.length > 0) {
    if (isPiloted(document)) return `it waits for a link to ${namesOf(down)}`;
    return `it waits for ${namesOf(down)}, which ${down.length === 1 ? "is" : "are"} down: start ${down.length === 1 ? "it" : "them"} again${orCancel}`;
  }
  const told = members.flatMap((member) => keeper.toldBy(member)?.waitsFor ?? []);
  return followers.waitFor(document) ?? lastWrites.wait?.text ?? told[0];
}
