// Describes consecutive writes of a connection in a ring, which WAIT and WAITAOF confirm together.

import type { Member, ReplicaSet } from "../cluster/placement/topology.ts";

/** All times are in ms of Runtime.monotonic(). */
export interface WriteBatch {
  /** The period of the first write. See write-history.ts. */
  readonly period: number;
  /** A time before the first write began. */
  readonly since: number;
  /** All replica sets at the time. Undefined if they changed, or if another member coordinated. */
  readonly sets: readonly ReplicaSet[] | undefined;
  /** The elements of `sets` that the writes may have gone to. */
  readonly targets: readonly ReplicaSet[];
  /** True if a majority of the replicas in this datacenter had to acknowledge every write. */
  readonly hasQuorum: boolean;
  /** The replicas that have confirmed all of the writes in their ranges. */
  readonly receipts: Map<Member, Receipt>;
  /** The time of the first WAIT, by which the writes had ended. */
  endedBy?: number;
  /** True once a replica has been asked to copy the writes. */
  needsCopy?: boolean;
}

/** A confirmation, which is valid until the replica restarts or the replica sets change. */
export interface Receipt {
  readonly run: string;
  readonly sets: readonly ReplicaSet[];
  readonly onDisk: boolean;
}

const MAX_BATCHES = 4;

/** Adds a batch to a connection's list, and merges older batches to keep the list short. */
export function appendBatch(batches: WriteBatch[], batch: WriteBatch): void {
  const [one, next] = batches.slice(-2);
  // Adding writes to a batch that needs a copy would require another copy for each WAIT.
  if (one && next && one.period === next.period && !one.needsCopy && !next.needsCopy) {
    batches.splice(-2, 2, merged(one, next));
  } else if (batches.length === MAX_BATCHES) {
    batches.splice(0, 2, merged(batches[0]!, batches[1]!));
  }
  batches.push(batch);
}

function merged(first: WriteBatch, second: WriteBatch): WriteBatch {
  const sets = first.sets === second.sets ? first.sets : undefined;
  return {
    period: first.period,
    since: first.since,
    sets,
    targets: sets === undefined ? [] : [...new Set([...first.targets, ...second.targets])],
    hasQuorum: first.hasQuorum && second.hasQuorum,
    receipts: new Map([...sharedReceipts(first, second), ...sharedReceipts(second, first)]),
  };
}

/** Returns the receipts of a batch that are also true for `other`. */
function sharedReceipts(batch: WriteBatch, other: WriteBatch): [Member, Receipt][] {
  return [...batch.receipts].filter(([member, { run, sets, onDisk }]) => {
    const receipt = other.receipts.get(member);
    if (receipt?.run === run && receipt.sets === sets) return receipt.onDisk || !onDisk;
    return other.sets === sets && !other.targets.some((set) => membersOf(set).includes(member));
  });
}

export const membersOf = ({ local, remote }: ReplicaSet): readonly Member[] => [
  ...local,
  ...remote.flat(),
];
