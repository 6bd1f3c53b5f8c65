// What one client follows of a group: sends it pushes as fast as it takes them, and lets go of all when it is gone.

import { GroupError } from "../../group/error.ts";
import type { FeedSink } from "../../group/observers/machine-feed.ts";
import { encodeFeedMessage, FEED_TOPIC } from "../../group/observers/messages.ts";
import type { Observer } from "../../group/observers/observer.ts";
import { CommandError } from "../../store/commands/command.ts";
import type { PushedClient } from "./pushes.ts";

/** Machines that one client may follow at once. */
const MAX_MACHINES = 1024;
/** Bytes that may wait for a client before it is sent more. */
const MAX_PENDING_BYTES = 256 * 1024;

export class FollowedMachines {
  readonly #client: PushedClient;
  /** By their names as keys. */
  readonly #observers = new Map<string, Observer>();
  #release: (() => void) | undefined;

  constructor(client: PushedClient) {
    this.#client = client;
  }

  /** Has `join` make the guest of a machine; `number`: what its pushes begin with. Throws CommandError. */
  follow(key: string, number: number, join: (sink: FeedSink) => Observer): void {
    this.leave(key);
    if (this.#observers.size === MAX_MACHINES) {
      throw new CommandError(`ERR a client follows ${MAX_MACHINES} collections at most`);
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

  /** Throws CommandError where the client does not follow it. */
  observerOf(key: string): Observer {
    const observer = this.#observers.get(key);
    if (observer !== undefined) return observer;
    throw new CommandError("GROUP_CLOSED the collection is not followed; nothing was done");
  }

  leave(key: string): void {
    this.#observers.get(key)?.leave();
    this.#observers.delete(key);
  }

  /** Ends what the client may not read any more; it is told so when it asks again. */
  keepOnly(mayRead: (key: string) => boolean): void {
    for (const [key, observer] of this.#observers) {
      if (mayRead(key)) continue;
      observer.end(new GroupError("GROUP_CLOSED", "the ticket does not allow to read it"));
      this.#observers.delete(key);
    }
  }

  leaveAll(): void {
    for (const key of [...this.#observers.keys()]) this.leave(key);
    this.#release?.();
    this.#release = undefined;
  }
}
