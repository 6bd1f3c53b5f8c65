/** Counts the channels and patterns of this node's clients that a keyspace notification may match. */
import { mayMatchEvents, type SubscriptionKind } from "../../cluster/messages/audience.ts";

export class EventAudience {
  #subscriptions = 0;
  readonly #listeners: (() => void)[] = [];

  get isEmpty(): boolean {
    return this.#subscriptions === 0;
  }

  /** Calls `listener` when `isEmpty` has changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Reports the first subscriber of a channel or pattern with 1, and the loss of the last with -1. */
  count(kind: SubscriptionKind, name: string, change: 1 | -1): void {
    if (!mayMatchEvents(kind, name)) return;
    const wasEmpty = this.isEmpty;
    this.#subscriptions += change;
    if (this.isEmpty !== wasEmpty) for (const listener of this.#listeners) listener();
  }
}
