/**
 * A Pub/Sub subscriber: its subscriptions, and the buffered messages that it has not been sent yet.
 */

import { SUBSCRIPTION_KINDS, type SubscriptionKind } from "../../cluster/messages/audience.ts";
import { concat } from "../../codec/concat.ts";
import type { Permissions } from "../../engine/permissions/permissions.ts";
import type { Need } from "../../store/needs.ts";
import type { PushedClient } from "../pushes/pushes.ts";
import type { Tape } from "./tape.ts";

/** The connection that a subscriber's messages are written to. */
export interface SubscribedClient extends PushedClient {
  readonly protocol: 2 | 3;
  readonly session?: { readonly permissions: Permissions | undefined };
  /** True if earlier pushes are queued, so that pushBytes() only adds to that queue. */
  readonly hasBacklog?: boolean;
  /**
   * Sends already encoded pushes after all earlier replies. Clients that get the same array share
   * one copy of it, so an array must not be passed again with other contents.
   */
  pushBytes(bytes: Uint8Array): void;
  /**
   * Closes the connection of a client that reads too slowly. `limit` names the setting and its
   * value.
   */
  cutOff(limit: string): void;
}

/** The registry that holds the subscriptions. */
interface SubscribedAt {
  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void;
}

export const subscriptionNeed = (kind: SubscriptionKind, name: string): Need => ({
  kind: kind === "pattern" ? "psubscribe" : "subscribe",
  name,
});

export class Subscriber {
  readonly client: SubscribedClient;
  readonly #channels: SubscribedAt;
  /** The subscribed channels and patterns, as latin1 strings. */
  readonly names: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  /** The estimated memory of `names`. */
  bytes = 0;
  /** Ends the client's exemption from the idle timeout. */
  leave: (() => void) | undefined;
  /** True from a change of `names` until the connection waits for other members to learn of it. */
  hasChanged = false;
  #tape: Tape | undefined;
  /**
   * The last range of the tape to send. `#before` holds earlier ranges as alternating starts and
   * ends.
   */
  #start = 0;
  #end = 0;
  readonly #before: number[] = [];

  constructor(client: SubscribedClient, channels: SubscribedAt) {
    this.client = client;
    this.#channels = channels;
  }

  /**
   * Drops the subscriptions that `permissions` do not allow, or all of them if it is undefined.
   * Returns true if it has dropped any.
   */
  keepOnly(permissions: Pick<Permissions, "meetsForChannel"> | undefined): boolean {
    let hasDropped = false;
    for (const kind of SUBSCRIPTION_KINDS) {
      for (const name of this.names[kind]) {
        if (permissions?.meetsForChannel(subscriptionNeed(kind, name))) continue;
        this.#channels.unsubscribe(this, kind, name);
        hasDropped = true;
      }
    }
    return hasDropped;
  }

  /** Returns true if a pattern may bring this client the keyspace notifications of a database. */
  mayHear(pattern: string, database: number): boolean {
    const permissions = this.client.session?.permissions;
    return (
      !permissions?.isBound || permissions.meets(subscriptionNeed("pattern", pattern), database)
    );
  }

  get isActive(): boolean {
    const { channel, pattern, shard } = this.names;
    return channel.size + pattern.size + shard.size !== 0;
  }

  /** Queues a range of the tape for sending. Returns true if nothing was queued before. */
  enqueue(tape: Tape, start: number, end: number): boolean {
    if (this.#tape === tape && this.#end === start) {
      this.#end = end;
      return false;
    }
    const isFirst = this.#tape === undefined;
    if (!isFirst) this.#before.push(this.#start, this.#end);
    this.#tape = tape;
    this.#start = start;
    this.#end = end;
    return isFirst;
  }

  /**
   * Sends the queued messages. Closes the client instead if its backlog would exceed `limitBytes`.
   */
  flush(limitBytes = Number.POSITIVE_INFINITY): void {
    const tape = this.#tape;
    if (tape === undefined) return;
    this.#tape = undefined;
    const last = tape.part(this.#start, this.#end);
    const parts = this.#before.length === 0 ? undefined : [...this.#parts(tape), last];
    this.#before.length = 0;
    const { client } = this;
    const waiting = client.unsentBytes;
    const length = parts?.reduce((sum, part) => sum + part.length, 0) ?? last.length;
    if (waiting !== 0 && waiting + length > limitBytes) {
      client.cutOff(`client-output-buffer-limit pubsub: ${limitBytes}`);
    } else if (parts === undefined) client.pushBytes(last);
    // Joined parts take one write, but other subscribers could not share them.
    else if (client.hasBacklog) for (const part of parts) client.pushBytes(part);
    else client.pushBytes(concat(parts));
  }

  *#parts(tape: Tape): Generator<Uint8Array> {
    for (let i = 0; i < this.#before.length; i += 2) {
      yield tape.part(this.#before[i]!, this.#before[i + 1]!);
    }
  }
}
