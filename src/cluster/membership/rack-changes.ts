/** Determines which racks a membership change adds, refills or removes. */
import { isNumberedRack, missingRacks } from "../placement/peer-layout.ts";
import type { DocumentMember, TopologyDocument } from "./document.ts";

/**
 * Returns the rack that a joining member starts, or undefined if the datacenter keeps as many
 * replicas as the cluster was founded for. `goes` has the indexes of the leaving members.
 */
export function rackToAdd(
  { members, replicas = 0 }: TopologyDocument,
  datacenter: string,
  goes: readonly number[],
): string | undefined {
  const local = members.filter((member) => member.datacenter === datacenter);
  const racks = new Set(local.flatMap(({ index, rack }) => (goes.includes(index) ? [] : rack)));
  if (racks.size >= replicas) return undefined;
  return local.find(({ rack }) => !racks.has(rack))?.rack ?? missingRacks(racks, replicas)[0];
}

/**
 * Returns a member that shares its rack, and can move to the rack that `leaving` would leave empty.
 * Racks that an operator has named stand for physical zones, so their members never move.
 */
export function spareFor(
  { members, shards }: TopologyDocument,
  leaving: DocumentMember,
): DocumentMember | undefined {
  const local = members.filter(({ datacenter }) => datacenter === leaving.datacenter);
  const isShared = (member: DocumentMember) =>
    local.some((other) => other !== member && other.rack === member.rack);
  if (shards !== undefined || isShared(leaving)) return undefined;
  return local.every(({ rack }) => isNumberedRack(rack)) ? local.findLast(isShared) : undefined;
}

/** Returns the members that stay in a datacenter which loses a rack, during the "copying" step. */
export function repairingIn(document: TopologyDocument): DocumentMember[] {
  const { members, change } = document;
  if (change?.step !== "copying") return [];
  const last = leavingWithRack(document);
  return members.filter(
    (one) =>
      !change.goes.includes(one.index) &&
      last.some(({ datacenter }) => datacenter === one.datacenter),
  );
}

/** Returns the leaving members whose rack the change removes. */
export function leavingWithRack({ members, change }: TopologyDocument): DocumentMember[] {
  if (change === undefined) return [];
  // From the "reading" step on, `change.racks` holds the former racks.
  const nextRacks = change.step === "reading" || change.step === "settling" ? {} : change.racks;
  const staying = members.filter(({ index }) => !change.goes.includes(index));
  const isKept = ({ datacenter, rack }: DocumentMember) =>
    staying.some(
      (one) => one.datacenter === datacenter && (nextRacks?.[one.index] ?? one.rack) === rack,
    );
  return members.filter((member) => change.goes.includes(member.index) && !isKept(member));
}

/**
 * Returns true if a datacenter refuses its clients, so that its last writes can be delivered. If
 * members join in the same change, it may be the only one that serves clients until they have copied.
 * LastWrites closes it then.
 */
export const isClosing = (document: TopologyDocument, datacenter: string): boolean =>
  document.change?.comes.length === 0 && removesDatacenter(document, datacenter);

export const removesDatacenter = (
  { members, change }: TopologyDocument,
  datacenter: string,
): boolean =>
  change !== undefined &&
  members.every((one) => one.datacenter !== datacenter || change.goes.includes(one.index));
