/**
 * Adapts a WebSocket to a ByteStream. The stream is the concatenation of the binary messages, and
 * message boundaries have no meaning. Each runtime supplies only a MessageSocket.
 */
import { CLOSINGS, type ClosingReason } from "./closing.ts";
import type { ByteStream, StreamHandler } from "./stream.ts";

/** The operations that a runtime's WebSocket must provide. */
export interface MessageSocket {
  /** The number of message bytes that have not yet been passed to the network. */
  readonly bufferedBytes: number;
  /** See ByteStream.writeProgress. */
  readonly writeProgress?: number;
  /** The size of a partially received message. Omitted if the runtime does not report it. */
  readonly heldBytes?: number;
  /**
   * Sends a binary message, which is not modified afterwards. If the message has to be buffered,
   * `sent` is called once it has been sent.
   */
  send(message: Uint8Array<ArrayBuffer>, sent: () => void): void;
  /** Stops reading. Does nothing if the runtime cannot pause. */
  pause(): void;
  resume(): void;
  /**
   * Closes the socket after sending the buffered data. If `graceMs` is given, forces the close
   * after that time.
   */
  close(code: number, reason: string, graceMs?: number): void;
  /** Closes the socket immediately. */
  terminate(): void;
}

/**
 * The maximum size of a sent message. Larger writes are split, so that every receiver accepts them.
 */
export const MESSAGE_BYTES = 64 * 1024;
/** How long destroy() waits for the close reason to reach the peer, in ms. */
const EXPLAIN_MS = 1000;

export class WebSocketStream implements ByteStream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly isEncrypted: boolean;
  readonly #socket: MessageSocket;
  #handler: StreamHandler | undefined;
  #isClosed = false;
  /** The reason for closing, if explain() was called. */
  #why: ClosingReason | undefined;
  /**
   * True after destroy(). Incoming messages are ignored, and only the close reason is still sent.
   */
  #isDestroyed = false;
  /** True if data was still buffered after the last write. */
  #isFull = false;
  #wasHolding = false;
  /** Called when the size of a partially received message has changed. */
  onHeldBytes: (() => void) | undefined;

  constructor(
    socket: MessageSocket,
    metadata: Pick<ByteStream, "remoteAddress" | "localAddress"> & {
      readonly isEncrypted: boolean;
    },
  ) {
    this.#socket = socket;
    this.remoteAddress = metadata.remoteAddress;
    this.localAddress = metadata.localAddress;
    this.isEncrypted = metadata.isEncrypted;
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedBytes;
  }

  get writeProgress(): number {
    return this.#socket.writeProgress ?? 0;
  }

  get heldBytes(): number {
    return this.#isClosed || this.#isDestroyed ? 0 : (this.#socket.heldBytes ?? 0);
  }

  start(handler: StreamHandler): void {
    this.#handler = handler;
    this.#socket.resume();
  }

  write(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    for (let at = 0; at < bytes.length; at += MESSAGE_BYTES) {
      this.#socket.send(new Uint8Array(bytes.subarray(at, at + MESSAGE_BYTES)), this.#sent);
    }
    this.#isFull = this.#socket.bufferedBytes !== 0;
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  explain(why: ClosingReason): void {
    this.#why ??= why;
  }

  end(graceMs?: number): void {
    this.#socket.resume();
    this.#close(graceMs);
  }

  destroy(): void {
    this.#isDestroyed = true;
    if (this.#why === undefined) this.#socket.terminate();
    else this.end(EXPLAIN_MS);
  }

  #close(graceMs?: number): void {
    const { code, text } = CLOSINGS[this.#why ?? "done"];
    this.#socket.close(code, text, graceMs);
  }

  // ---- Events from the runtime ----

  /** Handles a received message. Undefined stands for a text message, which closes the stream. */
  received(message: Uint8Array | undefined): void {
    if (this.#isClosed || this.#isDestroyed) return;
    if (message !== undefined) {
      this.#handler?.received(message);
      return;
    }
    this.explain("notBinary");
    this.destroy();
  }

  /** Called after each read from the network, by runtimes that report `heldBytes`. */
  receivedPart(): void {
    const isHolding = this.heldBytes !== 0;
    if (isHolding || this.#wasHolding) this.onHeldBytes?.();
    this.#wasHolding = isHolding;
  }

  /** Called when the WebSocket has closed. */
  closed(error?: Error): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (error === undefined) this.#handler?.ended();
    this.#handler?.closed(error);
  }

  readonly #sent = (): void => {
    if (!this.#isFull || this.#isClosed || this.#socket.bufferedBytes !== 0) return;
    this.#isFull = false;
    this.#handler?.drained();
  };
}
