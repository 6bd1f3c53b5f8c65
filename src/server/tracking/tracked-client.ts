// The parts of a connection that client-side caching uses.

import type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
import type { Permissions } from "../../engine/permissions/permissions.ts";
import type { Transaction } from "../../engine/transaction.ts";
import type { SubscribedClient } from "../messages/subscriber.ts";

/** The consistency levels of a ring client. */
export interface Levels {
  readonly read: ConsistencyLevel;
  readonly write: ConsistencyLevel;
}

export interface TrackedClient extends SubscribedClient {
  /**
   * Counts pushes that wait for this client to read against the budget, until the returned function
   * is called. `size` returns their memory in bytes.
   */
  addQueue?(size: () => number): () => void;
  readonly session: {
    readonly database: number;
    readonly transaction: Transaction | undefined;
    readonly permissions: Permissions | undefined;
    readonly levels: Levels | undefined;
    readonly isSubscribed: boolean;
    readonly closing: boolean;
    readonly replies: string;
    track(tracker: undefined): void;
  };
}
