// The interface through which the ring runs commands on keys that have a replica on a Dynomite
// node.

import type { ReplicaSet } from "../../cluster/placement/topology.ts";
import type { ReplicaCommand } from "./requests/own-copy.ts";

/** Runs commands on such keys. Dynomite nodes do not support stamps. */
export interface DynomiteReplicas {
  /**
   * Returns true if a replica is known to be a Dynomite node, whether it is up or down. For a read,
   * only this datacenter counts.
   */
  concerns(set: ReplicaSet, writes: boolean): boolean;
  /** Returns true if a Ringlet replica in this datacenter is reachable. */
  hasOurs(set: ReplicaSet): boolean;
  /**
   * Throws RingletError VERSION_1_PEER, with the reason, if the command cannot be sent to Dynomite
   * nodes.
   */
  require(command: ReplicaCommand): void;
  /** Throws QuorumFailure. */
  read(command: ReplicaCommand): Promise<Uint8Array>;
  /** Runs a write on all replicas, including this node if it is one. Throws QuorumFailure. */
  write(command: ReplicaCommand): Promise<Uint8Array>;
  /** Sends a command to the replicas that are Dynomite nodes, and ignores their replies. */
  give(set: ReplicaSet, args: readonly Uint8Array[], deadline: number): void;
}
