/**
 * The protocol between a relay, which holds a client's connection, and the node that serves it. Each
 * client has one channel. Messages are link frames (link/frame.ts) with the types below.
 *
 * A connection moves to another node in three steps: the node sends `halted`, the relay confirms with
 * `lastInput`, and the node returns the connection's state and the input that has not run in `moved`.
 * No command is repeated or lost, and the relay never parses a command.
 */

import { Packr } from "msgpackr/pack";
import { RingletError } from "../../base/errors.ts";
import { bodyFrame, frameBody } from "../../link/control-frame.ts";
import { FrameSplitter } from "../../link/frame-splitter.ts";
import type { ByteStream } from "../../transport/stream.ts";

export const MESSAGE = {
  /** From the relay, first: an Opening. */
  open: 1,
  /** From the node: the relay may send input. A node that takes no clients closes the channel. */
  accepted: 2,
  /** Requests or replies. */
  data: 3,
  /** The sender has no more data. After the node's `end`, the relay closes the channel. */
  end: 4,
  /** From the relay: move the connection if the client cannot notice it. */
  mayMove: 5,
  /** From the relay: move the connection, or close it. */
  mustMove: 6,
  halted: 7,
  lastInput: 8,
  /** A Moved. A subscriber's messages continue until the relay sends `end`. */
  moved: 9,
  /** Instead of `open`, asks another process of the machine for its status. Also each answer. */
  status: 10,
  /** Like `status`, but answered only once. */
  health: 11,
  /** From the relay: see Channel.isTied(). Nodes of 0.4.0 ignore it. */
  askTied: 12,
  /** The node's answer, a packed boolean. */
  tied: 13,
} as const;

export interface Opening {
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** True for the application's own connections, which need no password. */
  readonly isTrusted: boolean;
  /** True for a connection of the instance's own client or an operator, as opposed to an adapter. */
  readonly isEmbedded?: boolean;
  /** True if the relay's instance requires the client to authenticate. */
  readonly needsLogin: boolean;
  /** Moved.state, unless the connection is new. */
  readonly state: Uint8Array | undefined;
}

export interface Moved {
  readonly state: Uint8Array;
  readonly input: Uint8Array;
  readonly isSubscribed: boolean;
}

export interface ChannelHandler {
  /** `body` is valid only during the call. */
  received(type: number, body: Uint8Array): void;
  drained?(): void;
  closed(): void;
}

/** A sender stops reading from its source while more than this many bytes are unsent. */
export const MAX_UNSENT_BYTES = 256 * 1024;
const MAX_DATA_BYTES = 60 * 1024;
/** A moved connection may hold a queued transaction and a partial command, each of any valid size. */
const MAX_FRAME_BYTES = 2 ** 31;
const NOTHING = new Uint8Array(0);

export class Channel {
  readonly stream: ByteStream;
  handler: ChannelHandler;
  #isClosed = false;
  /** Receive the answers to isTied(), in the order of the questions. */
  readonly #askers: ((isTied: boolean) => void)[] = [];

  constructor(stream: ByteStream, handler: ChannelHandler) {
    this.stream = stream;
    this.handler = handler;
    const splitter = new FrameSplitter(MAX_FRAME_BYTES);
    const take = (frame: Uint8Array) => {
      if (this.#isClosed) return false;
      if (frame[4] === MESSAGE.tied) this.#askers.shift()?.(unpack(frameBody(frame)));
      else this.handler.received(frame[4]!, frameBody(frame));
      return !this.#isClosed;
    };
    stream.start({
      received: (bytes) => {
        try {
          splitter.push(bytes, take);
        } catch (error) {
          if (!(error instanceof RingletError)) throw error;
          this.close();
        }
      },
      drained: () => this.handler.drained?.(),
      ended: () => this.close(),
      closed: () => this.close(),
    });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isFull(): boolean {
    return this.stream.bufferedBytes > MAX_UNSENT_BYTES;
  }

  send(type: number, body: Uint8Array = NOTHING): void {
    if (this.#isClosed) return;
    this.stream.write(bodyFrame(type, body));
  }

  sendData(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += MAX_DATA_BYTES) {
      this.send(MESSAGE.data, bytes.subarray(at, at + MAX_DATA_BYTES));
    }
  }

  /** Asks the node whether the connection has state that a move to another node would break. */
  async isTied(): Promise<boolean> {
    if (this.#isClosed) return false;
    return new Promise((resolve) => {
      this.#askers.push(resolve);
      this.send(MESSAGE.askTied);
    });
  }

  /** Closes the channel, and discards unsent messages. The handler is notified asynchronously. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.stream.destroy();
    for (const answer of this.#askers.splice(0)) answer(false);
    void Promise.resolve().then(() => this.handler.closed());
  }
}

const packer = () => new Packr({ useRecords: false });

/** Encodes the body of a message. The result is a copy, because msgpackr reuses its buffer. */
export const pack = <Value>(value: Value): Uint8Array => new Uint8Array(packer().pack(value));

/** Decodes the result of pack(). Throws RingletError BAD_FRAME. */
export function unpack<Value>(body: Uint8Array): Value {
  try {
    return packer().unpack(new Uint8Array(body));
  } catch (cause) {
    throw new RingletError("BAD_FRAME", "a forwarded message cannot be read", { cause });
  }
}
