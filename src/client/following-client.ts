/** What a program has of a node that it embeds: commands, changes of keys, and messages. */
import { ChangeSource } from "./change-source.ts";
import { type Change, type ChangesOptions, readChangesOptions } from "./changes.ts";
import { CommandClient } from "./command-client.ts";
import { readSubscribeOptions, type SubscribeOptions } from "./messages.ts";
import { Subscription } from "./subscription.ts";

export class FollowingClient extends CommandClient {
  /** What follows changes. */
  readonly #sources = new Set<ChangeSource>();
  readonly #subscriptions = new Set<Subscription>();

  /**
   * What becomes of keys, in the order in which the node takes it: the latest state of each is told at least once. First comes a "resync",
   * and again whenever something may be missing: then read what you need of these keys. It goes on by itself after a connection was lost,
   * and ends with the loop, with `signal` or with close(). Changes that nobody takes wait at the node, as many as its --changes-buffer holds.
   *
   * Throws RingletError BAD_ARGUMENT and CLOSED; the loop throws NOCHANGES (a server behind the node has the data) and the codes of other
   * error replies.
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
    const { database = 0 } = followed;
    const source = new ChangeSource(
      {
        runtime: this.parts.runtime,
        connect: () => this.connections.open({ database }),
        closed: (ended) => this.#sources.delete(ended),
      },
      followed,
    );
    if (!source.isClosed) this.#sources.add(source);
    return source;
  }

  /**
   * Messages that are published to channels, or to all that fit patterns, as a loop or with onMessage(). Wait for `ready` before you publish what it
   * must not miss. Messages are missed while there is no connection to the node, and it connects again by itself; it ends with the loop, with
   * `signal`, or with close().
   *
   * Throws RingletError BAD_ARGUMENT and CLOSED; the loop throws SUBSCRIBER_SLOW (too many messages waited), and the codes of error replies.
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
        closed: (ended) => this.#subscriptions.delete(ended),
      },
      wanted,
    );
    if (!subscription.isClosed) this.#subscriptions.add(subscription);
    return subscription;
  }

  override async close(): Promise<void> {
    this.isClosed = true;
    for (const source of [...this.#sources]) source.return();
    for (const subscription of [...this.#subscriptions]) subscription.close();
    await super.close();
  }
}
