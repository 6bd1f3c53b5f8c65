// Makes a change of subscriptions on a cluster member behave as on a single server:
//
// - A command that ends subscriptions first waits for the messages that other members have published.
// - The output after any change is held until the other members count the subscribers correctly. A
//   new subscription receives messages meanwhile.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { Channels } from "../../server/messages/channels.ts";
import type { Arguments } from "../../store/arguments.ts";

const ENDS_SUBSCRIPTIONS = /^(?:[ps]?unsubscribe|reset|quit)$/;

/** The output that follows a change. */
interface Held {
  readonly output: GrowingBytes;
  isAnnounced: boolean;
}

export class SubscriptionChanges {
  readonly #channels: Pick<Channels, "exchange">;
  readonly #session: ClientState;
  readonly #write: (bytes: Uint8Array) => void;
  readonly #released: () => void;
  /** The number of bytes that the client had sent when the last wait for messages began. */
  #coveredBytes = 0;
  /** True if the next command has just waited. */
  #hasWaited = false;
  /** The held output, oldest first. */
  readonly #held: Held[] = [];

  /** `released` is called after held output has been written. */
  constructor(
    channels: Pick<Channels, "exchange">,
    session: ClientState,
    write: (bytes: Uint8Array) => void,
    released: () => void,
  ) {
    this.#channels = channels;
    this.#session = session;
    this.#write = write;
    this.#released = released;
  }

  get heldBytes(): number {
    return this.#held.reduce((sum, { output }) => sum + output.length, 0);
  }

  /**
   * Returns a promise if a command must wait for the other members. The client has sent
   * `inputBytes`, of which `bytesAfter` follow the command. One wait serves a whole pipeline.
   */
  before(args: Arguments, inputBytes: number, bytesAfter: number): Promise<void> | undefined {
    const { subscriber } = this.#session;
    const isCovered = this.#hasWaited || inputBytes - bytesAfter <= this.#coveredBytes;
    this.#hasWaited = false;
    if (subscriber?.isActive !== true) return undefined;
    const name = args.word(0);
    if (!this.#endsSubscriptions(name)) return undefined;
    const arrived = isCovered ? undefined : this.#channels.exchange("cluster");
    if (arrived !== undefined) {
      this.#coveredBytes = inputBytes;
      this.#hasWaited = true;
      return arrived;
    }
    if (name !== "quit") return undefined;
    // A connection that closes sends its held output at once, so QUIT itself waits.
    subscriber.keepOnly(undefined);
    subscriber.hasChanged = false;
    return this.#channels.exchange("datacenter");
  }

  #endsSubscriptions(name: string): boolean {
    const { transaction } = this.#session;
    if (transaction === undefined) return ENDS_SUBSCRIPTIONS.test(name);
    if (name === "exec") return transaction.names.some((one) => ENDS_SUBSCRIPTIONS.test(one));
    return name === "quit" || name === "reset";
  }

  /** Sends output, or holds a copy of it. */
  write(bytes: Uint8Array): void {
    const subscriber = this.#session.subscriber!;
    if (subscriber.hasChanged) {
      subscriber.hasChanged = false;
      this.#holdUntil(this.#channels.exchange("datacenter"));
    }
    if (this.#held.length === 0) this.#write(bytes);
    else this.#held.at(-1)!.output.add(bytes);
  }

  /** Sends the held output now. */
  flush(): void {
    while (this.#held.length !== 0) this.#write(this.#held.shift()!.output.taken);
  }

  #holdUntil(exchange: Promise<void> | undefined): void {
    if (exchange === undefined) return;
    const held = { output: new GrowingBytes(), isAnnounced: false };
    this.#held.push(held);
    void exchange.then(() => {
      held.isAnnounced = true;
      while (this.#held[0]?.isAnnounced) this.#write(this.#held.shift()!.output.taken);
      this.#released();
    });
  }
}
