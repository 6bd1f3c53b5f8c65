// The parts of a connection that client-side caching uses.

import type { Transaction } from "../../engine/transaction.ts";
import type { SubscribedClient } from "../messages/subscriber.ts";
import type { Ticket } from "../tickets/tickets.ts";

export interface TrackedClient extends SubscribedClient {
  readonly session: {
    readonly database: number;
    readonly transaction: Transaction | undefined;
    readonly ticket: Ticket | undefined;
    readonly isSubscribed: boolean;
    readonly closing: boolean;
    track(tracker: undefined): void;
  };
}
