/** Adds change streams and Pub/Sub to CommandClient. Embedded nodes expose this client. */
import type { Timer } from "../base/runtime.ts";
import { ChangeSource } from "./change-source.ts";
import { type Change, type ChangesOptions, readChangesOptions } from "./changes.ts";
import { CommandClient } from "./command-client.ts";
import { readSubscribeOptions, type SubscribeOptions } from "./messages.ts";
import type { AnyFormat } from "./reply-format.ts";
import { Subscription } from "./subscription.ts";

export class FollowingClient<F extends AnyFormat = "bytes"> extends CommandClient<F> {
  /** The open change streams and subscriptions, each with its hold on the process. */
  readonly #open = new Map<ChangeSource | Subscription, Timer | undefined>();

  /**
   * Streams changes to keys, in the order in which the node applied them. The latest state of each
   * key is delivered at least once.
   *
   * Unless you resume with `from`, the first event is a "resync". Another follows whenever changes
   * may have been missed. On a "resync", read the keys that you need.
   *
   * The stream reconnects automatically. It ends when you leave the loop, abort `signal` or call
   * close(). The node buffers unread changes up to the size of `--changes-buffer`.
   *
   * Throws RingletError BAD_ARGUMENT or CLOSED. The iterator throws NOCHANGES if the node is in
   * proxy mode, or the code of any other error reply.
   *
   * @example
   * for await (const change of client.changes({ prefix: "user:" })) {
   *   if (change.kind === "resync") await readAllUsers();
   *   else if (change.kind === "set") await readUser(change.key);
   * }
   */
  changes(options: ChangesOptions): AsyncIterableIterator<Change> {
    return this.openChanges(options);
  }

  protected openChanges(options: ChangesOptions): ChangeSource {
    const followed = readChangesOptions(options);
    this.check({});
    const { database } = followed;
    const source = new ChangeSource(
      {
        runtime: this.parts.runtime,
        connect: () => this.connections.open({ database }),
        closed: (ended) => this.#forget(ended),
      },
      followed,
    );
    if (!source.isClosed) this.#open.set(source, this.parts.runtime.holdProcess?.());
    return source;
  }

  /**
   * Subscribes to Pub/Sub channels or patterns. Receive messages by iterating over the subscription
   * or with onMessage(). Await `ready` before you publish a message that the subscription must not
   * miss.
   *
   * The subscription reconnects automatically, but messages published while it is disconnected are
   * lost. It ends when you leave the loop, abort `signal` or call close().
   *
   * Throws RingletError BAD_ARGUMENT or CLOSED. The iterator throws SUBSCRIBER_SLOW if too many
   * messages are unread, or the code of an error reply.
   *
   * @example
   * for await (const { channel, message } of client.subscribe("news")) {
   *   console.log(channel, new TextDecoder().decode(message));
   * }
   */
  subscribe(to: string | readonly string[] | SubscribeOptions): Subscription {
    const wanted = readSubscribeOptions(to);
    this.check({});
    const subscription = new Subscription(
      {
        runtime: this.parts.runtime,
        connect: () => this.connections.open({}),
        closed: (ended) => this.#forget(ended),
      },
      wanted,
    );
    if (!subscription.isClosed) this.#open.set(subscription, this.parts.runtime.holdProcess?.());
    return subscription;
  }

  override async close(): Promise<void> {
    this.isClosed = true;
    for (const open of [...this.#open.keys()]) {
      if (open instanceof ChangeSource) open.return();
      else open.close();
    }
    await super.close();
  }

  #forget(ended: ChangeSource | Subscription): void {
    this.#open.get(ended)?.cancel();
    this.#open.delete(ended);
  }
}
