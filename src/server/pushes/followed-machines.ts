// The Raft state machines that one client follows. Sends their pushes with backpressure, and stops
// following them when the client disconnects.

import { GroupError } from "../../group/error.ts";
import type { FeedSink } from "../../group/observers/machine-feed.ts";
import { encodeFeedMessage, FEED_TOPIC } from "../../group/observers/messages.ts";
import type { Observer } from "../../group/observers/observer.ts";
import { CommandError } from "../../store/command.ts";
import type { PushedClient } from "./pushes.ts";

/** The maximum number of state machines per client. */
const MAX_MACHINES = 1024;
/** The backlog in bytes at which sending to the client pauses. */
const MAX_PENDING_BYTES = 256 * 1024;

export class FollowedMachines {
  readonly #client: PushedClient;
  /** Observers by collection name. */
  readonly #observers = new Map<string, Observer>();
  #release: (() => void) | undefined;

  constructor(client: PushedClient) {
    this.#client = client;
  }

  /**
   * Follows a state machine. `join` creates the observer, and `number` tags its pushes. Throws
   * CommandError.
   */
  follow(key: string, number: number, join: (sink: FeedSink) => Observer): void {
    this.leave(key);
    if (this.#observers.size === MAX_MACHINES) {
      throw new CommandError(`ERR a client can follow at most ${MAX_MACHINES} collections`);
    }
    this.#release ??= this.#client.addPusher({
      drained: () => {
        for (const observer of this.#observers.values()) observer.goOn();
      },
      closed: () => this.leaveAll(),
    });
    const client = this.#client;
    const sink: FeedSink = {
      get isReady() {
        return client.unsentBytes < MAX_PENDING_BYTES;
      },
      send: (message) =>
        client.push((push) => {
          push.push(3);
          push.bulk(FEED_TOPIC);
          push.integer(number);
          push.bulk(encodeFeedMessage(message));
        }),
    };
    this.#observers.set(key, join(sink));
  }

  /** Returns the observer of a collection. Throws CommandError if the client does not follow it. */
  observerOf(key: string): Observer {
    const observer = this.#observers.get(key);
    if (observer !== undefined) return observer;
    throw new CommandError("GROUP_CLOSED the collection is not followed; nothing was done");
  }

  leave(key: string): void {
    this.#observers.get(key)?.leave();
    this.#forget(key);
  }

  /** Stops following the collections that the client may no longer read. */
  keepOnly(mayRead: (key: string) => boolean): void {
    for (const [key, observer] of this.#observers) {
      if (mayRead(key)) continue;
      observer.end(
        new GroupError("GROUP_CLOSED", "the ticket does not allow reading the collection"),
      );
      this.#forget(key);
    }
  }

  leaveAll(): void {
    for (const key of [...this.#observers.keys()]) this.leave(key);
  }

  /** A connection without collections needs no pusher, which would prevent hibernation. */
  #forget(key: string): void {
    this.#observers.delete(key);
    if (this.#observers.size !== 0) return;
    this.#release?.();
    this.#release = undefined;
  }
}
