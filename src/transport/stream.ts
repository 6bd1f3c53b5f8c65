// The interfaces for byte streams and listeners that every transport implements.

import type { ClosingReason } from "./closing.ts";

/**
 * A duplex byte stream for an outgoing or accepted connection. TCP, WebSocket and the simulated
 * network all implement it.
 */
export interface ByteStream {
  /** The peer's address: "host:port", or the transport's closest equivalent. */
  readonly remoteAddress: string;
  /** The address of this end of the connection. */
  readonly localAddress: string;
  /** True if the transport encrypts the traffic. Default: false. */
  readonly isEncrypted?: boolean;
  /** True if another instance passes on the bytes of its client. Default: false. */
  readonly isForwarded?: boolean;
  /**
   * For the stream of an HTTP request, when its connection was accepted or carried the previous
   * response, in ms of Runtime.monotonic().
   */
  readonly quietSince?: number | undefined;
  /** The number of written bytes that the transport has not yet passed to the network. */
  readonly bufferedBytes: number;
  /**
   * A number that changes when the network takes a part of a long write, which `bufferedBytes` may
   * show only at its end. Default: 0.
   */
  readonly writeProgress?: number;
  /** The number of received bytes that cannot be delivered until more data arrives. Default: 0. */
  readonly heldBytes?: number;
  /**
   * Checks whether the peer is still connected, and closes the stream if it is not. Only transports
   * that are not notified of a disconnect have it. Never rejects.
   */
  readonly probePeer?: (() => Promise<boolean>) | undefined;
  /**
   * Sends a keep-alive message that is not part of the byte stream, and calls `answered` on the
   * reply. Returns false if the peer does not accept such messages. See text-ping.ts.
   */
  ping?(answered: () => void): boolean;
  /**
   * Sets the handler and starts reading. Call it once, in the event loop turn that delivered the
   * stream.
   */
  start(handler: StreamHandler): void;
  /**
   * Sends bytes. The caller may reuse the buffer after the call, so a transport that cannot send
   * immediately must copy it.
   */
  write(bytes: Uint8Array): void;
  /**
   * Like write(), for bytes that say nothing about stored data. Only streams that hold back their
   * output until changes are on disk have it. `bufferedBytes` must be 0.
   */
  writeUnheld?(bytes: Uint8Array): void;
  /**
   * Announces output that is written later, but describes the data as it is now. A stream that holds
   * back its output closes if that data cannot be stored.
   */
  expectWrite?(): void;
  /**
   * Announces the last replies to a chunk of input, when no command is running. A stream that holds
   * back its output may store the changes now, which can grow the kernel's memory.
   */
  beforeReplies?(): void;
  /** Stops reading until resume(). Data that has already arrived may still be delivered. */
  pause(): void;
  resume(): void;
  /**
   * Sets the reason that the peer receives when the stream closes. Only the first reason is used.
   * Omitted if the transport cannot send a reason.
   */
  explain?(why: ClosingReason): void;
  /**
   * Sends the buffered data, then closes the stream. Incoming data is still delivered until the
   * peer closes too, for at most `graceMs` (by default a few seconds) after all data was sent.
   * After explain("stopping"), the default time starts again whenever the peer has sent more.
   */
  end(graceMs?: number): void;
  /** Closes the stream immediately and discards buffered data. */
  destroy(): void;
}

/** Receives the events of a stream. No method is called before start() or after closed(). */
export interface StreamHandler {
  /**
   * Called with received bytes. They are valid only during the call, so copy any that are needed
   * later.
   */
  received(bytes: Uint8Array): void;
  /** Called when the peer has finished sending. */
  ended(): void;
  /** Called when all buffered data has been passed to the network. */
  drained(): void;
  /** Called once when the stream has closed. `error` is set if it closed abnormally. */
  closed(error?: Error): void;
}

/** A listening socket that accepts streams. */
export interface Listener {
  /** The bound address. If port 0 was requested, `port` is the port that was assigned. */
  readonly host: string;
  readonly port: number;
  /** The TLS port of a listener that has both a plain port and a TLS port. */
  readonly tlsPort?: number | undefined;
  /** Stops accepting streams. Open streams are not affected. */
  close(): Promise<void>;
  /**
   * Serves a connection that another process has accepted, given as the runtime's handle. `port`
   * selects among the ports of a listener that has several.
   */
  adopt?(handle: object, port?: number): void;
}

/**
 * An incoming connection that the transport rejected, because the peer is not trusted or violated
 * the protocol.
 */
export interface RefusedStream {
  /** The peer's address. */
  readonly remoteAddress: string;
  /** The reason for the rejection, worded as the end of a sentence. */
  readonly reason: string;
  /**
   * A stream on which one error message can be sent. The recipient must then end it. Omitted if the
   * peer was already notified or cannot be.
   */
  readonly stream?: ByteStream;
}
