// The steps that a bucket adds to startNode().
import type { ServedNode } from "../../../doors/served-node.ts";
import type { NodeParts } from "../../../node-lifecycle/node.ts";
import type { Disk } from "../../../store/disk/disk.ts";
import type { Persistence } from "../../../store/persistence.ts";

/** `disk` and `persistence` are those of the data directory, if the node has one. */
export interface BucketHooks {
  /** Returns the parts that replace the usual ones, such as a table that has been loaded. */
  nodeParts(disk: Disk | undefined): Partial<NodeParts>;
  /**
   * Called before the functions and users are read. Resolves to the persistence that has the users,
   * unless that is the data directory's.
   */
  restore(
    served: ServedNode,
    persistence: Persistence | undefined,
  ): Promise<Persistence | undefined>;
  /** Called when the node has started, before it imports files or opens a port for clients. */
  begin(served: ServedNode, persistence: Persistence | undefined): Promise<void>;
  /** Called when the node closes, while its table can still be read. Never rejects. */
  close?(): Promise<void>;
}
