/**
 * Delays the removal of a rack or datacenter until the staying members have the writes of its
 * running members. Nobody takes over their ranges, so no range copy carries those writes.
 *
 * A leaving member waits until it has nothing stored for a staying member, and then reports that on
 * every link, after its writes. A staying member waits for that report, and then for the copies and
 * values that it still has to fetch.
 */
import { nameOf } from "../placement/peer-list.ts";
import type { Member } from "../placement/topology.ts";
import type { TopologyDocument } from "./document.ts";
import type { TopologyKeeperParts } from "./keeper-parts.ts";
import type { Progress } from "./messages.ts";
import { leavingWithRack } from "./rack-changes.ts";

export interface DeliveringKeeper {
  readonly document: TopologyDocument;
  /** How long this node has been using the current document, in ms. */
  readonly presentForMs: number;
  toldBy(member: Member): Progress | undefined;
}

/**
 * The longest wait in the "reading" step, in ms. That step cannot be cancelled, and waits only for
 * the writes that were acknowledged as the "copying" step ended.
 */
const READING_MS = 60_000;

/** Describes the writes that this node waits for, or returns undefined if there are none. */
export function waitForLastWrites(
  keeper: DeliveringKeeper,
  parts: Pick<TopologyKeeperParts, "peers" | "ring" | "isOwed" | "isFetchingFrom">,
): string | undefined {
  const { change, version } = keeper.document;
  const isCopying = change?.step === "copying";
  if (!isCopying && (change?.step !== "reading" || keeper.presentForMs > READING_MS)) {
    return undefined;
  }
  const { peers, ring } = parts;
  const { self, members, memberAt } = ring.topology;
  const leaving = leavingWithRack(keeper.document).map(({ index }) => memberAt(index)!);
  if (leaving.includes(self)) {
    const owed = members.filter((one) => !change.goes.includes(one.index) && parts.isOwed(one));
    const connected = owed.find((member) => peers.isUp(member));
    if (connected !== undefined) return deliveryText(self, connected);
    if (!isCopying || owed.length === 0) return undefined;
    return `${deliveryText(self, owed[0]!)}, which is down: start it again, or cancel the change with ringlet member cancel`;
  }
  if (change.goes.includes(self.index)) return undefined;
  const running = leaving.filter((member) => peers.isUp(member));
  const sender = running.find((member) => {
    const told = keeper.toldBy(member);
    return (told?.version ?? 0) < version || told?.awaitsWrites === true;
  });
  if (sender !== undefined) return keeper.toldBy(sender)?.waitsFor ?? deliveryText(sender, self);
  const source = running.find((member) => parts.isFetchingFrom(member));
  return source && `it waits for ${nameOf(self)} to copy the writes of ${nameOf(source)}`;
}

const deliveryText = (from: Member, to: Member): string =>
  `it waits for ${nameOf(from)} to deliver its writes to ${nameOf(to)}`;
