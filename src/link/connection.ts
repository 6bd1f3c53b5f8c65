/**
 * Manages one stream between two nodes: runs the handshake, then passes the stream to the resulting
 * session.
 */
import type { Runtime, Timer } from "../base/runtime.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { Handshake, HandshakeEnd } from "./handshake.ts";
import type { LinkLimits } from "./limits.ts";
import type { OpenLinkSession } from "./session.ts";
import { afterTurns } from "./timeout-factor.ts";

/** The reason that a connection ended before it became a session. */
export type ConnectionFailure =
  | Exclude<HandshakeEnd, { kind: "proven" }>
  /** The peer sent no advertisement in time. It may only be slow. */
  | { readonly kind: "silent" }
  /** The handshake took longer than handshakeTimeoutMs. */
  | { readonly kind: "timeout" }
  /** The stream was closed or failed. */
  | { readonly kind: "lost"; readonly error: Error | undefined };

export type ProvenHandshake = Extract<HandshakeEnd, { kind: "proven" }>;

export interface ConnectionOptions {
  readonly stream: ByteStream;
  readonly handshake: Handshake;
  readonly runtime: Runtime;
  readonly limits: LinkLimits;
  /** Multiplier for the handshake timeouts. Defaults to 1. */
  readonly timeoutFactor?: number;
  /** Treats the peer as a dnode (framing version 1) peer from the start, and sends no handshake. */
  readonly onlyDnode?: boolean;
  /**
   * Called when the handshake succeeds. Returns the session that receives further input, or
   * undefined to reject the session.
   */
  proven(connection: Connection, end: ProvenHandshake): OpenLinkSession | undefined;
  /**
   * Called when the peer speaks only dnode or has sent nothing yet. Returns the handler that takes
   * over the stream, which is already reading. Returning undefined fails the handshake.
   */
  dnode?(connection: Connection): StreamHandler | undefined;
  /**
   * Called once if the handshake fails. Not called after proven(), or after dnode() has returned a
   * handler.
   */
  failed(connection: Connection, failure: ConnectionFailure): void;
}

export class Connection implements StreamHandler {
  readonly stream: ByteStream;
  readonly #options: ConnectionOptions;
  readonly #timers: Timer[];
  #isDone = false;
  #session: OpenLinkSession | undefined;
  #dnode: StreamHandler | undefined;
  #grace: Timer | undefined;

  constructor(options: ConnectionOptions) {
    const { stream, handshake, runtime, limits, timeoutFactor = 1 } = options;
    this.#options = options;
    this.stream = stream;
    this.#timers = [
      afterTurns(runtime, timeoutFactor * limits.advertisementTimeoutMs, () => {
        if (!handshake.hasAdvertisement) this.#end({ kind: "silent" });
      }),
      afterTurns(runtime, timeoutFactor * limits.handshakeTimeoutMs, () =>
        this.#fail({ kind: "timeout" }),
      ),
    ];
  }

  /** Starts reading and sends the opening bytes. */
  start(): void {
    this.stream.start(this);
    if (this.#options.onlyDnode === true) {
      this.#end({ kind: "dnode" });
      return;
    }
    const first = this.#options.handshake.start();
    if (first !== undefined && !this.#isDone) this.stream.write(first);
  }

  /** Closes the connection without any callback, unless the handshake has already finished. */
  abandon(): void {
    if (this.#isDone) return;
    this.#finish();
    this.stream.destroy();
  }

  received(bytes: Uint8Array): void {
    if (this.#session !== undefined) {
      this.#session.receivedBytes(bytes);
      return;
    }
    if (this.#dnode !== undefined) {
      this.#dnode.received(bytes);
      return;
    }
    if (this.#isDone) return;
    const { send, end } = this.#options.handshake.received(bytes);
    if (send !== undefined) this.stream.write(send);
    if (end === undefined || this.#isDone) return;
    if (end.kind !== "proven") {
      this.#end(end);
      return;
    }
    this.#finish();
    this.#session = this.#options.proven(this, end);
    if (end.rest.length > 0) this.#session?.receivedBytes(end.rest);
  }

  ended(): void {
    if (this.#session !== undefined) this.#session.lost();
    else if (this.#dnode !== undefined) this.#dnode.ended();
    else this.#fail({ kind: "lost", error: undefined });
  }

  drained(): void {
    this.#session?.drained();
    this.#dnode?.drained();
  }

  closed(error?: Error): void {
    this.#grace?.cancel();
    if (this.#session !== undefined) this.#session.streamClosed();
    else if (this.#dnode !== undefined) this.#dnode.closed(error);
    else this.#fail({ kind: "lost", error });
  }

  #end(end: Exclude<ConnectionFailure, { kind: "timeout" | "lost" }>): void {
    if (this.#isDone) return;
    if (end.kind === "dnode" || end.kind === "silent") this.#dnode = this.#options.dnode?.(this);
    if (this.#dnode === undefined) {
      this.#fail(end);
      return;
    }
    this.#finish();
    this.#dnode.received(this.#options.handshake.unread);
  }

  #fail(failure: ConnectionFailure): void {
    if (this.#isDone) return;
    this.#finish();
    const { runtime, limits, failed } = this.#options;
    if (failure.kind === "refusing" || failure.kind === "refused") {
      // Close gracefully, so that the peer receives the reason for the refusal.
      this.#grace = runtime.after(limits.closeGraceMs, () => this.stream.destroy());
      this.stream.end();
    } else {
      this.stream.destroy();
    }
    failed(this, failure);
  }

  #finish(): void {
    this.#isDone = true;
    for (const timer of this.#timers) timer.cancel();
  }
}
