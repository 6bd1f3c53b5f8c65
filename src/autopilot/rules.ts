/** Chooses the next membership change from the state of the owners and standbys. It does no I/O. */
import { addressKey } from "../base/host-port.ts";
import type { DocumentMember } from "../cluster/membership/document.ts";
import type { WantedChange } from "../cluster/membership/messages.ts";
import { rackOf } from "../cluster/membership/plans.ts";
import { isMajority } from "../cluster/quorum/levels.ts";
import { rackName } from "./bootstrap.ts";
import type { Report } from "./report.ts";

export interface OwnerState
  extends Pick<DocumentMember, "place" | "address" | "datacenter" | "rack"> {
  /** An owner that is "down" may return. One that is "dead" is not waited for. */
  readonly condition: "up" | "stopping" | "down" | "dead";
  readonly machine: string | undefined;
}

export type Standby = Pick<Report, "id" | "address" | "machine" | "startedAt">;

/** How long an instance must have run before it counts as stable, in ms. */
export const PROVEN_MS = 60_000;

/**
 * Returns the change to request while none is running, or undefined if there is nothing to do. `now`
 * is the time in ms since the Unix epoch.
 */
export function nextChange(
  owners: readonly OwnerState[],
  standbys: readonly Standby[],
  replicas: number,
  now: number,
): WantedChange | undefined {
  const having = (wanted: OwnerState["condition"]) =>
    owners.filter(({ condition }) => condition === wanted);
  const [staying, stopping, down] = [having("up"), having("stopping"), having("down")];
  const absent = [...having("dead"), ...down];
  if (!isMajority(owners.length - absent.length, owners.length)) return undefined;
  // A change must include every absent owner. Only a stopping owner is a reason not to wait for one.
  if (down.length > 0 && stopping.length === 0) return undefined;
  // An owner that has a standby at its address chooses late, because no other can use that standby.
  const hasRestarted = ({ address }: OwnerState) =>
    Number(standbys.some((standby) => addressKey(standby.address) === addressKey(address)));
  const going = [
    ...absent.sort((one, other) => hasRestarted(one) - hasRestarted(other)),
    ...stopping,
  ];
  const racks = new Set(owners.map(({ rack }) => rack));
  const choose = chooser(owners, standbys, now);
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
 * Returns the change that moves an owner from the machine with the most owners to a standby on
 * another machine, or undefined if that would not spread the owners more evenly.
 */
export function spreadingChange(
  owners: readonly OwnerState[],
  standbys: readonly Standby[],
): WantedChange | undefined {
  if (owners.some(({ condition, machine }) => condition !== "up" || machine === undefined)) {
    return undefined;
  }
  const loadOf = loadAmong(owners.map(({ machine }) => machine));
  // The first owner advances the changes, so the last one moves.
  const moved = owners.toSorted((one, other) => loadOf(one) - loadOf(other)).at(-1)!;
  const [chosen] = latestAtEachAddress(standbys)
    .filter((standby) => loadOf(standby) + 1 < loadOf(moved))
    .sort((one, other) => loadOf(one) - loadOf(other));
  return chosen && { adds: [{ ...joining(chosen), instead: moved.place }], removes: [] };
}

/**
 * Returns a function that picks a different standby on each call.
 *
 * For a planned change, it prefers the machines with the fewest owners, and then the youngest
 * instance, which a rolling deployment stops last. After a crash, it prefers instances that have run
 * for PROVEN_MS, then those machines, and then the oldest instance, because the youngest instances
 * may run the release that has caused the crash.
 */
function chooser(owners: readonly OwnerState[], standbys: readonly Standby[], now: number) {
  const machines = owners.flatMap(({ condition, machine }) => (condition === "up" ? machine : []));
  const loadOf = loadAmong(machines);
  const isNew = ({ startedAt }: Standby) => Number(now - startedAt < PROVEN_MS);
  const planned = (one: Standby, other: Standby) =>
    loadOf(one) - loadOf(other) || other.startedAt - one.startedAt;
  const afterCrash = (one: Standby, other: Standby) =>
    isNew(one) - isNew(other) || loadOf(one) - loadOf(other) || one.startedAt - other.startedAt;
  const free = new Set(latestAtEachAddress(standbys));
  return (replaced?: OwnerState) => {
    // An instance at the address of an owner can replace only that owner.
    const taken = owners.flatMap((one) => (one === replaced ? [] : addressKey(one.address)));
    const hasCrashed = replaced !== undefined && replaced.condition !== "stopping";
    const [chosen] = [...free]
      .filter(({ address }) => !taken.includes(addressKey(address)))
      .sort(hasCrashed ? afterCrash : planned);
    if (chosen === undefined) return undefined;
    free.delete(chosen);
    machines.push(chosen.machine);
    return joining(chosen);
  };
}

/** Returns a function that counts the entries of `machines` for an instance's machine. */
const loadAmong =
  (machines: readonly (string | undefined)[]) =>
  ({ machine }: Pick<OwnerState, "machine">): number =>
    machines.filter((one) => one === machine).length;

/** A session can outlive its process, so only the youngest instance at an address counts. */
function latestAtEachAddress(standbys: readonly Standby[]): Standby[] {
  const byAge = standbys.toSorted((one, other) => one.startedAt - other.startedAt);
  return [...new Map(byAge.map((standby) => [addressKey(standby.address), standby])).values()];
}

const joining = ({ address, id }: Standby) => ({ address, instance: id });

function freeRack(racks: ReadonlySet<string>): string {
  let number = 1;
  while (racks.has(rackName(number))) number++;
  return rackName(number);
}
