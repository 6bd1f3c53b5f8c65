/** Implements ByteStream for an inbound or outbound TCP connection, with or without TLS. */

import { connect, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { MIN_POOLED_BYTES } from "../../../base/buffer-pool.ts";
import { Views } from "../../../base/views.ts";
import type { ClosingReason } from "../../../transport/closing.ts";
import type { ByteStream, StreamHandler } from "../../../transport/stream.ts";
import { processBuffers } from "../process-buffers.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";
import { directHandleOf, type SocketHandle, writeDirectly } from "./direct-write.ts";
import { GatheredReplies } from "./gathered-replies.ts";

/**
 * The maximum size of one read. It is large enough for a pipeline of large values, and still fits
 * into the kernel's input region together with a leftover partial command.
 */
export const READ_BYTES = 192 * 1024;
/** Longer output is queued in parts of this size, whose buffers fit any later output. */
const PART_BYTES = 1024 * 1024;
/** How long a connection may stay half-open after end(), in ms. */
export const CLOSE_GRACE_MS = 2000;

/**
 * Buffers shared by all connections of a listener, or by all outbound connections. They avoid an
 * allocation per read or write.
 */
export class SharedBuffers {
  readonly read = new Uint8Array(READ_BYTES);
  readonly received = new Views(this.read);
  /** Set only for client connections, whose replies are batched. */
  readonly replies: GatheredReplies | undefined;
  readonly #pool = processBuffers();
  /** The borrowed buffers of the sockets that are closing. */
  readonly #unsent = new WeakMap<Socket, Uint8Array[]>();

  constructor(areOfClients = false) {
    if (areOfClients) this.replies = new GatheredReplies();
  }

  /** Writes a copy of `bytes`. The socket keeps a borrowed buffer until its write has completed. */
  write(socket: Socket, bytes: Uint8Array): void {
    // A slow client must not pin much more memory than its queued bytes.
    if (bytes.length < MIN_POOLED_BYTES) {
      const copy = Buffer.allocUnsafe(bytes.length);
      copy.set(bytes);
      socket.write(copy);
      return;
    }
    for (let at = 0; at < bytes.length; at += PART_BYTES) {
      const copy = this.#pool.copy(bytes.subarray(at, at + PART_BYTES));
      socket.write(copy, (error) => {
        // The write of a destroyed socket is reported as done while the OS may still read from it.
        if (error || socket.destroyed) this.#giveWhenClosed(socket, copy);
        else this.#pool.give(copy);
      });
    }
  }

  /** Returns an unsent buffer to the pool, so that it need not wait for a garbage collection. */
  #giveWhenClosed(socket: Socket, buffer: Uint8Array): void {
    const buffers = this.#unsent.get(socket) ?? [];
    if (buffers.push(buffer) > 1) return;
    this.#unsent.set(socket, buffers);
    socket.once("close", () => {
      for (const each of buffers) this.#pool.give(each);
    });
  }
}

export class TcpStream implements ByteStream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly isEncrypted: boolean;
  readonly #buffers: SharedBuffers;
  /** The socket that the server accepted. start() transfers its handle to a new socket. */
  readonly #accepted: Socket | undefined;
  #socket: Socket;
  #handler: StreamHandler | undefined;
  /** The handle for direct writes. Undefined with TLS, or if the runtime does not support them. */
  #handle: SocketHandle | undefined;
  /** False if the socket has no queued bytes, which is faster to check than its queue. */
  #mayHaveQueue = false;
  /** True after end() or destroy(). Nothing more is written. */
  #ending = false;
  #isStopping = false;

  private constructor(socket: Socket, buffers: SharedBuffers, kind: SocketKind, address?: string) {
    this.#socket = socket;
    this.#accepted = kind === "accepted" ? socket : undefined;
    this.isEncrypted = kind === "secured";
    this.#buffers = buffers;
    this.remoteAddress = address ?? hostPort(socket.remoteAddress, socket.remotePort);
    this.localAddress = address ?? hostPort(socket.localAddress, socket.localPort);
  }

  /**
   * Wraps a socket from a server with `pauseOnConnect`. `address` names both ends of a Unix socket,
   * which has no host and port.
   */
  static accepted(socket: Socket, buffers: SharedBuffers, address?: string): TcpStream {
    return new TcpStream(socket, buffers, "accepted", address);
  }

  /**
   * Wraps an inbound or outbound socket that has completed the TLS handshake and has not been read
   * from.
   */
  static secured(socket: TLSSocket, buffers: SharedBuffers): TcpStream {
    return new TcpStream(socket, buffers, "secured");
  }

  /**
   * Connects to an address. Rejects with the error from node:net, or with the code ETIMEDOUT after
   * `timeoutMs`.
   */
  static dialled(
    address: { readonly host: string; readonly port: number } | { readonly path: string },
    timeoutMs: number,
    buffers: SharedBuffers,
  ): Promise<TcpStream> {
    let stream: TcpStream | undefined;
    const socket = connect({
      ...address,
      noDelay: true,
      allowHalfOpen: true,
      onread: {
        buffer: buffers.read,
        callback: (length) => {
          stream?.receivedBytes(buffers.received.first(length));
          return true;
        },
      },
    });
    // Do not read until start() has installed a handler.
    socket.pause();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => socket.destroy(timeoutError(timeoutMs)), timeoutMs);
      socket.on("error", reject);
      socket.on("close", () => clearTimeout(timer));
      socket.once("connect", () => {
        clearTimeout(timer);
        stream = new TcpStream(socket, buffers, "dialled");
        resolve(stream);
      });
    });
  }

  get bufferedBytes(): number {
    return this.#mayHaveQueue ? this.#socket.writableLength : 0;
  }

  get writeProgress(): number {
    return queuedInHandle(this.#socket);
  }

  start(handler: StreamHandler): void {
    this.#handler = handler;
    const accepted = this.#accepted;
    const adopted = accepted && adopt(accepted, this.#buffers.read, (length) => this.#read(length));
    if (adopted !== undefined) this.#socket = adopted;
    const socket = this.#socket;
    if (!this.isEncrypted) this.#handle = directHandleOf(socket);
    let failure: Error | undefined;
    socket.on("end", () => handler.ended());
    socket.on("drain", () => handler.drained());
    socket.on("error", (error) => {
      failure = error;
    });
    socket.on("close", () => {
      // The server counts the socket that it accepted. That socket has no handle now, so destroying
      // it only decrements the count.
      if (accepted !== undefined && socket !== accepted) accepted.destroy();
      handler.closed(failure);
    });
    if (adopted !== undefined) return;
    // An outbound socket without TLS already reads into the shared buffer.
    if (accepted !== undefined || this.isEncrypted) {
      socket.on("data", (bytes: Buffer) => handler.received(bytes));
    }
    socket.resume();
  }

  /** Handles `length` bytes that were read into the shared buffer. */
  #read(length: number): boolean {
    const { received, replies } = this.#buffers;
    replies?.begin(this, length);
    this.#handler!.received(received.first(length));
    return true;
  }

  /** Handles bytes that an outbound socket has read. */
  receivedBytes(bytes: Uint8Array): void {
    this.#handler?.received(bytes);
  }

  write(bytes: Uint8Array): void {
    if (this.#buffers.replies?.keep(this, bytes) !== true) this.send(bytes);
  }

  /** Like write(), but bypasses reply batching. */
  send(bytes: Uint8Array): void {
    let rest = bytes;
    if (this.#handle !== undefined && !this.#ending && this.bufferedBytes === 0) {
      this.#mayHaveQueue = false;
      const written = writeDirectly(this.#handle, bytes);
      if (written === bytes.length) return;
      rest = bytes.subarray(written);
    }
    if (!this.#socket.writable) return;
    this.#mayHaveQueue = true;
    // Write a copy, because the caller may overwrite the bytes before the OS has accepted them.
    this.#buffers.write(this.#socket, rest);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  explain(why: ClosingReason): void {
    this.#isStopping ||= why === "stopping";
  }

  end(graceMs?: number): void {
    if (this.#ending || this.#socket.destroyed) return;
    this.#buffers.replies?.sendAllOf(this);
    this.#ending = true;
    // Keep reading. Closing with unread input resets the connection, and the peer could lose the
    // last reply.
    this.#socket.resume();
    this.#socket.end(() => {
      if (this.#socket.readableEnded) {
        this.#socket.destroy();
        return;
      }
      const socket = this.#socket;
      const destroy = () => socket.destroy();
      if (this.#isStopping && graceMs === undefined) whenQuiet(() => socket.bytesRead, destroy);
      else setTimeout(destroy, graceMs ?? CLOSE_GRACE_MS).unref();
    });
  }

  destroy(): void {
    this.#buffers.replies?.sendAllOf(this);
    this.#ending = true;
    this.#socket.destroy();
  }
}

/**
 * Calls `close` once `bytesRead` has not changed for CLOSE_GRACE_MS, and `hasOutput` is false. Input
 * that reaches a closed socket resets the connection, which discards the undelivered replies.
 */
export function whenQuiet(
  bytesRead: () => number,
  close: () => void,
  hasOutput = () => false,
): void {
  const before = bytesRead();
  const hadOutput = hasOutput();
  const check = () => {
    if (bytesRead() === before && !hadOutput) close();
    else whenQuiet(bytesRead, close, hasOutput);
  };
  setTimeout(check, CLOSE_GRACE_MS).unref();
}

/** Returns the bytes of a socket's current write that the OS has not accepted, or 0 if unknown. */
export function queuedInHandle(socket: object): number {
  type Handle = Partial<SocketHandle> & { _parent?: Partial<SocketHandle> };
  const handle = (socket as { _handle?: Handle | null })._handle;
  // The handle of a TLS socket shows progress only at the end of a write, unlike the one beneath it.
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
}

type SocketKind = "accepted" | "dialled" | "secured";

/** Returns the error for a connect timeout. */
export function timeoutError(timeoutMs: number): Error {
  const text = `no connection within ${timeoutMs} ms`;
  return Object.assign(new Error(text), { code: "ETIMEDOUT" });
}

/** Undocumented options of the Socket constructor, which take over the handle of another socket. */
interface AdoptingOptions {
  handle: object;
  allowHalfOpen: boolean;
  onread: { buffer: Uint8Array; callback(length: number, buffer: Uint8Array): boolean };
}

/** A socket handle that can read into a caller-supplied buffer. */
interface AdoptedHandle extends SocketHandle {
  readonly useUserBuffer: unknown;
}

/**
 * Replaces `accepted` with a socket that reads into the shared buffer. Node.js offers this only for
 * outbound sockets, so the handle is moved to a new Socket. If that is not possible, returns
 * undefined and leaves `accepted` unchanged. This saves a fifth of the CPU time per command with
 * pipelines of 16, and a third with pipelines of 128.
 */
function adopt(
  accepted: Socket,
  buffer: Uint8Array,
  callback: (length: number) => boolean,
): Socket | undefined {
  const owner = accepted as Socket & { _handle?: AdoptedHandle | null };
  const handle = owner._handle;
  const isKnown = typeof handle?.useUserBuffer === "function" && handle.writeQueueSize === 0;
  if (!isKnown) return undefined;
  const options: AdoptingOptions = { handle, allowHalfOpen: true, onread: { buffer, callback } };
  owner._handle = null;
  return new Socket(options as ConstructorParameters<typeof Socket>[0]);
}

export function hostPort(host = "", port = 0): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
