/** Chooses the next membership change from the state of the owners and standbys. It does no I/O. */
import { addressKey } from "../base/host-port.ts";
import type { DocumentMember } from "../ring/membership/document.ts";
import type { WantedChange } from "../ring/membership/messages.ts";
import { rackOf } from "../ring/membership/plans.ts";
import { isMajority } from "../ring/quorum/levels.ts";
import { rackName } from "./bootstrap.ts";
import type { Report } from "./report.ts";

export interface OwnerState
  extends Pick<DocumentMember, "place" | "address" | "datacenter" | "rack"> {
  /** An owner that is "down" may return. One that is "dead" is not waited for. */
  readonly condition: "up" | "stopping" | "down" | "dead";
  readonly machine: string | undefined;
}

export type Standby = Pick<Report, "id" | "address" | "machine" | "startedAt">;

/** Returns the change to request while none is running, or undefined if there is nothing to do. */
export function nextChange(
  owners: readonly OwnerState[],
  standbys: readonly Standby[],
  replicas: number,
): WantedChange | undefined {
  const having = (wanted: OwnerState["condition"]) =>
    owners.filter(({ condition }) => condition === wanted);
  const [staying, stopping, down] = [having("up"), having("stopping"), having("down")];
  const absent = [...having("dead"), ...down];
  if (!isMajority(owners.length - absent.length, owners.length)) return undefined;
  // A change must include every absent owner. Only a stopping owner is a reason not to wait for one.
  if (down.length > 0 && stopping.length === 0) return undefined;
  const going = [...absent, ...stopping];
  const racks = new Set(owners.map(({ rack }) => rack));
  const choose = chooser(owners, standbys);
  if (going.length === 0) {
    const added = racks.size < replicas ? choose() : undefined;
    return added && { adds: [{ ...added, rack: freeRack(racks) }], removes: [] };
  }
  const hasSurplus = racks.size > replicas;
  const adds = (hasSurplus ? going.slice(0, -1) : going).flatMap((owner) => {
    const successor = choose(owner);
    return successor === undefined ? [] : { ...successor, instead: owner.place };
  });
  const unreplaced = going.filter(({ place }) => !adds.some(({ instead }) => instead === place));
  const blocking = unreplaced.filter((owner) => absent.includes(owner));
  if (adds.length > 0 && blocking.length === 0) return { adds, removes: [] };
  // One change can remove only one rack, and some instance must remain to hold the data.
  if (blocking.length > 1 || staying.length + adds.length === 0) return undefined;
  // Removing a dead owner adds no safety, and it may return with its disk.
  if (adds.length + stopping.length === 0 && !hasSurplus) return undefined;
  const removed = unreplaced[0]!;
  return { adds, removes: [removed.place], accepts: { copies: [rackOf(removed)] } };
}

/**
 * Returns a function that picks a different standby on each call. It prefers machines without an
 * owner, and then the youngest instance, which a rolling deployment stops last.
 */
function chooser(owners: readonly OwnerState[], standbys: readonly Standby[]) {
  const machines = new Set(owners.map((one) => (one.condition === "up" ? one.machine : undefined)));
  // A session can outlive its process, so only the youngest instance at an address counts.
  const byAge = standbys.toSorted((one, other) => one.startedAt - other.startedAt);
  const free = new Map(byAge.map((standby) => [addressKey(standby.address), standby]));
  const taken = new Set(owners.map(({ address }) => addressKey(address)));
  return (replaced?: OwnerState) => {
    const others = [...free].flatMap(([key, standby]) => (taken.has(key) ? [] : standby));
    // An instance at the address of an owner can replace only that owner.
    const chosen =
      (replaced && free.get(addressKey(replaced.address))) ??
      others.findLast(({ machine }) => !machines.has(machine)) ??
      others.at(-1);
    if (chosen === undefined) return undefined;
    free.delete(addressKey(chosen.address));
    machines.add(chosen.machine);
    return { address: chosen.address, instance: chosen.id };
  };
}

function freeRack(racks: ReadonlySet<string>): string {
  let number = 1;
  while (racks.has(rackName(number))) number++;
  return rackName(number);
}
