/**
 * Holds a client's connection, and passes its bytes to whichever node serves it now. If that node
 * crashes, the connection is closed, because nobody knows which of its commands have run.
 */
import type { Runtime, Timer } from "../../base/runtime.ts";
import { concat } from "../../codec/concat.ts";
import { refuseAbandoned } from "../../doors/resp/abandoned-input.ts";
import { StatusQuery } from "../../doors/resp/status-query.ts";
import type { WatchedStream } from "../../doors/watch/watched-stream.ts";
import type { ByteStream } from "../../transport/stream.ts";
import {
  Channel,
  MAX_UNSENT_BYTES,
  MESSAGE,
  type Moved,
  type Opening,
  pack,
  unpack,
} from "./channel.ts";
import { MessageOverlap } from "./message-overlap.ts";

/** The way to a node that serves clients. */
export interface Route {
  /** Opens a channel. Rejects if no node is available now. */
  open(): Promise<ByteStream>;
  /** Returns the reason why no node is available. */
  whyNot(): string;
}

/** Returns true if the connection of a channel should move. */
export type ChooseMove = (channel: Channel) => boolean;

export interface RelayParts {
  readonly runtime: Runtime;
  readonly route: Route;
  readonly client: ByteStream;
  /** The same stream as `client`, if that is a network client. */
  readonly origin?: WatchedStream | undefined;
  readonly isTrusted: boolean;
  readonly isEmbedded: boolean;
  readonly needsLogin: boolean;
}

/** A connection waits this many ms for a node. */
const CONNECT_TIMEOUT_MS = 30_000;
/** `ringlet status` must get the reason before its own timeout of 10 s. */
const STATUS_TIMEOUT_MS = 5000;
const RETRY_STEP_MS = 5;
const MAX_RETRY_MS = 200;
/** How much later than one member another member may receive a Pub/Sub message, in ms. */
const OVERLAP_MS = 500;

export class Relay {
  readonly #parts: RelayParts;
  #channel: Channel | undefined;
  /** The channel to a subscriber's previous node, and the merge of both nodes' messages. */
  #previous: Channel | undefined;
  #overlap: MessageOverlap | undefined;
  #phase:
    | "connecting"
    | "overlapping"
    | "deduplicating"
    | "checking"
    | "serving"
    | "halted"
    | "closed" = "connecting";
  #state: Uint8Array | undefined;
  /** The input that waits for the next node. */
  readonly #input: Uint8Array[] = [];
  #inputBytes = 0;
  #hasEnded = false;
  /** True if the new node has asked for the next move during the overlap. */
  #isHaltDue = false;
  #attempt = 0;
  #waitsSince = 0;
  #timer: Timer | undefined;

  constructor(parts: RelayParts) {
    this.#parts = parts;
    if (parts.origin !== undefined) parts.origin.reader = this;
  }

  /** True while input waits for a node. */
  get waiting(): boolean {
    return this.#inputBytes !== 0;
  }

  /** `closed` is called when the client's connection has closed. */
  start(closed: () => void): void {
    this.#findNode();
    this.#parts.client.start({
      received: (bytes) => this.#fromClient(bytes),
      ended: () => this.endInput(),
      drained: () => this.#channel?.stream.resume(),
      closed: () => {
        this.#close();
        closed();
      },
    });
  }

  /** Moves the connection to the route's current node, as soon as the client cannot notice it. */
  reroute(choose: ChooseMove = () => true): void {
    if (this.#channel !== undefined && choose(this.#channel)) this.#channel.send(MESSAGE.mayMove);
  }

  /** Discards further input. The node answers the earlier commands, and closes the connection. */
  endInput(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (this.#phase === "serving") this.#channel!.send(MESSAGE.end);
    else if (this.#phase === "connecting" && this.#inputBytes === 0) this.#end();
  }

  destroy(): void {
    this.#close();
    this.#parts.client.destroy();
  }

  #fromClient(bytes: Uint8Array): void {
    if (this.#hasEnded || this.#phase === "closed") return;
    if (this.#phase === "serving") this.#channel!.sendData(bytes);
    else {
      this.#input.push(new Uint8Array(bytes));
      this.#inputBytes += bytes.length;
    }
    if (this.#inputBytes > MAX_UNSENT_BYTES || this.#channel?.isFull) this.#parts.client.pause();
  }

  readonly #toClient = (bytes: Uint8Array): void => {
    const { client } = this.#parts;
    client.write(bytes);
    if (client.bufferedBytes > MAX_UNSENT_BYTES) this.#channel?.stream.pause();
  };

  #findNode(): void {
    this.#phase = "connecting";
    this.#attempt = 0;
    this.#waitsSince = this.#parts.runtime.monotonic();
    this.#connect();
  }

  #connect(): void {
    this.#attempt++;
    this.#parts.route.open().then(
      (stream) => (this.#phase === "closed" ? stream.destroy() : this.#open(stream)),
      () => this.#retry(),
    );
  }

  #retry(): void {
    if (this.#phase === "closed") return;
    const { runtime, client, route } = this.#parts;
    this.#channel = undefined;
    const waitedMs = runtime.monotonic() - this.#waitsSince;
    if (waitedMs < STATUS_TIMEOUT_MS || (waitedMs < CONNECT_TIMEOUT_MS && !this.#isStatusQuery)) {
      const delayMs = Math.min(this.#attempt * RETRY_STEP_MS, MAX_RETRY_MS);
      this.#timer = runtime.after(delayMs, () => this.#connect());
      return;
    }
    const reason = route.whyNot().replace(/\s+/g, " ");
    const reply = `-LOADING CLUSTERDOWN the command was not run, because no owner is available: ${reason}\r\n`;
    if (this.#inputBytes !== 0) client.write(new TextEncoder().encode(reply));
    this.#input.length = 0;
    this.#end();
  }

  get #isStatusQuery(): boolean {
    const query = new StatusQuery();
    for (const bytes of this.#input) query.push(bytes);
    return query.isRecognized;
  }

  #open(stream: ByteStream): void {
    const { client, isTrusted, isEmbedded, needsLogin } = this.#parts;
    const { remoteAddress, localAddress } = client;
    this.#channel = new Channel(stream, {
      received: (type, body) => this.#fromNode(type, body),
      drained: () => this.#phase === "serving" && client.resume(),
      closed: () => (this.#phase === "connecting" ? this.#retry() : this.#end()),
    });
    const opening: Opening = {
      remoteAddress,
      localAddress,
      isTrusted,
      isEmbedded,
      needsLogin,
      state: this.#state,
    };
    this.#channel.send(MESSAGE.open, pack(opening));
  }

  #fromNode(type: number, body: Uint8Array): void {
    switch (type) {
      case MESSAGE.data:
        if (this.#overlap === undefined) this.#toClient(body);
        else this.#overlap.fromNew(body);
        return;
      case MESSAGE.accepted:
        this.#state = undefined;
        if (this.#overlap === undefined) this.#serve();
        else this.#endOverlap();
        return;
      case MESSAGE.halted:
        if (this.#phase === "overlapping" || this.#phase === "deduplicating")
          this.#isHaltDue = true;
        else this.#halt();
        return;
      case MESSAGE.moved:
        this.#moved(unpack(body));
        return;
      case MESSAGE.end:
        this.#end();
    }
  }

  #serve(): void {
    const channel = this.#channel!;
    const { origin } = this.#parts;
    const checked = origin?.untilChecked();
    if (checked !== undefined) {
      this.#phase = "checking";
      void checked.then(() => {
        if (this.#channel === channel && this.#phase === "checking") this.#serve();
      });
      return;
    }
    this.#phase = "serving";
    if (origin?.isGone !== true) {
      this.#inputBytes = 0;
      channel.sendData(concat(this.#input.splice(0)));
    }
    if (this.#hasEnded) channel.send(MESSAGE.end);
    if (!channel.isFull) this.#parts.client.resume();
  }

  #halt(): void {
    const channel = this.#channel!;
    this.#phase = "halted";
    this.#isHaltDue = false;
    // A node in this process may halt in the middle of a write, whose rest must arrive first.
    void Promise.resolve().then(() => channel.send(MESSAGE.lastInput));
  }

  #moved({ state, input, isSubscribed }: Moved): void {
    const previous = this.#channel!;
    const overlap = isSubscribed ? new MessageOverlap(this.#toClient) : undefined;
    previous.handler = {
      received(type, body) {
        if (type === MESSAGE.data) overlap?.fromOld(body);
        if (type === MESSAGE.end || overlap?.isFull) previous.close();
      },
      closed: () => this.#takeOver(),
    };
    if (isSubscribed) previous.stream.resume();
    else previous.close();
    this.#previous = previous;
    this.#overlap = overlap;
    this.#channel = undefined;
    this.#state = state;
    this.#input.unshift(input);
    this.#inputBytes += input.length;
    this.#findNode();
  }

  /** Asks the previous node for its last messages, after which it ends its channel. */
  #endOverlap(): void {
    this.#phase = "overlapping";
    if (this.#previous!.isClosed) this.#takeOver();
    else this.#previous!.send(MESSAGE.end);
  }

  #takeOver(): void {
    if (this.#phase !== "overlapping") return;
    const overlap = this.#overlap!;
    this.#phase = "deduplicating";
    this.#timer = this.#parts.runtime.after(OVERLAP_MS, () => {
      this.#overlap = undefined;
      overlap.finish();
      if (this.#isHaltDue) this.#halt();
      else this.#serve();
    });
    overlap.takeOver();
  }

  /** Closes the client's connection after its remaining replies. */
  #end(): void {
    if (this.#phase === "closed") return;
    const { client, origin } = this.#parts;
    this.#close();
    if (origin?.isGone)
      refuseAbandoned([...this.#input, ...origin.takeHeld()], (replies) => client.write(replies));
    client.resume();
    client.end();
  }

  #close(): void {
    this.#phase = "closed";
    this.#timer?.cancel();
    this.#channel?.close();
    this.#previous?.close();
  }
}
