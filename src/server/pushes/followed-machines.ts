// What one client follows of a group: sends it pushes as fast as it takes them, and lets go of all when it is gone.

import { GroupError } from "../../group/error.ts";
import type { Guest } from "../../group/guests/guest.ts";
import type { FeedSink } from "../../group/guests/machine-feed.ts";
import { encodeFeedMessage, FEED_TOPIC } from "../../group/guests/messages.ts";
import { CommandError } from "../../store/commands/command.ts";
import type { PushedClient } from "./pushes.ts";

/** Machines that one client may follow at once. */
const MAX_MACHINES = 1024;
/** Bytes that may wait for a client before it is sent more. */
const MAX_PENDING_BYTES = 256 * 1024;

export class FollowedMachines {
  readonly #client: PushedClient;
  /** By their names as keys. */
  readonly #guests = new Map<string, Guest>();
  #release: (() => void) | undefined;

  constructor(client: PushedClient) {
    this.#client = client;
  }

  /** Has `join` make the guest of a machine; `number`: what its pushes begin with. Throws CommandError. */
  follow(key: string, number: number, join: (sink: FeedSink) => Guest): void {
    this.leave(key);
    if (this.#guests.size === MAX_MACHINES) {
      throw new CommandError(`ERR a client follows ${MAX_MACHINES} collections at most`);
    }
    this.#release ??= this.#client.addPusher({
      drained: () => {
        for (const guest of this.#guests.values()) guest.goOn();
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
    this.#guests.set(key, join(sink));
  }

  /** Throws CommandError where the client does not follow it. */
  guestOf(key: string): Guest {
    const guest = this.#guests.get(key);
    if (guest !== undefined) return guest;
    throw new CommandError("GROUP_CLOSED the collection is not followed; nothing was done");
  }

  leave(key: string): void {
    this.#guests.get(key)?.leave();
    this.#guests.delete(key);
  }

  /** Ends what the client may not read any more; it is told so when it asks again. */
  keepOnly(mayRead: (key: string) => boolean): void {
    for (const [key, guest] of this.#guests) {
      if (mayRead(key)) continue;
      guest.end(new GroupError("GROUP_CLOSED", "the ticket does not allow to read it"));
      this.#guests.delete(key);
    }
  }

  leaveAll(): void {
    for (const key of [...this.#guests.keys()]) this.leave(key);
    this.#release?.();
    this.#release = undefined;
  }
}
