/** A client that has subscribed: to what, and which messages of this turn it has still to be sent. */
import { concat } from "../../codec/concat.ts";
import { SUBSCRIPTION_KINDS, type SubscriptionKind } from "../../ring/messages/audience.ts";
import type { PushedClient } from "../pushes/pushes.ts";
import type { KeyNames } from "../tickets/key-names.ts";
import type { Tape } from "./tape.ts";

/** What a subscriber is sent over. */
export interface SubscribedClient extends PushedClient {
  readonly protocol: 2 | 3;
  /** Sends pushes that are written already, behind all that was answered. */
  pushBytes(bytes: Uint8Array): void;
  /** Closes the connection of a client that does not take what it is sent. `limit`: the setting, and the bytes that it allows. */
  cutOff(limit: string): void;
}

/** Where it has subscribed. */
interface SubscribedAt {
  unsubscribe(subscriber: Subscriber, kind: SubscriptionKind, name: string): void;
}

/** Whether a ticket that names keys to read lets its client subscribe to something: a channel counts as a key of its name. */
export const mayHear = (read: KeyNames, kind: SubscriptionKind, name: string): boolean =>
  kind === "pattern" ? read.hasAllThatFit(name) : read.has(name);

export class Subscriber {
  readonly client: SubscribedClient;
  readonly #channels: SubscribedAt;
  /** Names, one character per byte. */
  readonly names: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  /** Ends that the client may be silent for as long as it likes. */
  leave: (() => void) | undefined;
  #tape: Tape | undefined;
  /** The last piece of the tape that it has to be sent, and those before: starts and ends by turns. */
  #start = 0;
  #end = 0;
  readonly #before: number[] = [];

  constructor(client: SubscribedClient, channels: SubscribedAt) {
    this.client = client;
    this.#channels = channels;
  }

  /** Has it hear only what a ticket allows; undefined: nothing. */
  keepOnly(read: KeyNames | undefined): void {
    for (const kind of SUBSCRIPTION_KINDS) {
      for (const name of this.names[kind]) {
        if (read === undefined || !mayHear(read, kind, name)) {
          this.#channels.unsubscribe(this, kind, name);
        }
      }
    }
  }

  get isActive(): boolean {
    const { channel, pattern, shard } = this.names;
    return channel.size + pattern.size + shard.size !== 0;
  }

  /** Notes that it hears what is between two places of a tape; whether that is the first of this turn. */
  hear(tape: Tape, start: number, end: number): boolean {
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

  /** Sends what it has heard. `limitBytes`: more must not wait for it. */
  flush(limitBytes = Number.POSITIVE_INFINITY): void {
    const tape = this.#tape;
    if (tape === undefined) return;
    this.#tape = undefined;
    const last = tape.part(this.#start, this.#end);
    const bytes = this.#before.length === 0 ? last : concat([...this.#parts(tape), last]);
    this.#before.length = 0;
    const waiting = this.client.unsentBytes;
    if (waiting !== 0 && waiting + bytes.length > limitBytes) {
      this.client.cutOff(`client-output-buffer-limit pubsub: ${limitBytes}`);
    } else this.client.pushBytes(bytes);
  }

  *#parts(tape: Tape): Generator<Uint8Array> {
    for (let i = 0; i < this.#before.length; i += 2) {
      yield tape.part(this.#before[i]!, this.#before[i + 1]!);
    }
  }
}
