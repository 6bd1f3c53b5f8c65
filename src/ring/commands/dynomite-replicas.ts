import type { ReplicaSet } from "../placement/topology.ts";
import type { ReplicaCommand } from "./own-copy.ts";

/** What runs commands on keys that a Dynomite node holds a replica of, which knows no stamps. */
export interface DynomiteReplicas {
  /**
   * Whether a member holds a replica that is known to be a Dynomite node, up or down; for a read,
   * in this datacenter.
   */
  concerns(set: ReplicaSet, writes: boolean): boolean;
  /** Whether a replica in this datacenter is one of ours, and can be reached. */
  hasOurs(set: ReplicaSet): boolean;
  /**
   * Throws RingletError VERSION_1_PEER, with the reason, for a command that such replicas cannot be
   * given.
   */
  require(command: ReplicaCommand): void;
  /** Throws QuorumFailure. */
  read(command: ReplicaCommand): Promise<Uint8Array>;
  /** Runs a write here, where this node is a replica, and at all others. Throws QuorumFailure. */
  write(command: ReplicaCommand): Promise<Uint8Array>;
  /** Gives a command to the Dynomite nodes among replicas, whatever they answer. */
  give(set: ReplicaSet, args: readonly Uint8Array[], deadline: number): void;
}
