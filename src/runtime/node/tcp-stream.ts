/** One TCP connection of Node.js as a byte stream, accepted or dialled, with TLS or without. */
import { connect, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { Views } from "../../base/views.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import { GatheredReplies } from "./gathered-replies.ts";
import { HandleWriter, type SocketHandle, WriteParts } from "./handle-writer.ts";

/**
 * Bytes that one read takes at most. A pipeline of large values comes whole, and with a part kept from before it still fits the
 * kernel's input region.
 */
export const READ_BYTES = 192 * 1024;
/** Bytes that one write copies without an allocation at first: the kernel's output region. */
const WRITE_BYTES = 256 * 1024;
/** The same at most: what members of a group send in one turn. */
const MOST_WRITE_BYTES = 1024 * 1024;
/** Buffers that are kept when sockets have written them. */
const MAX_SPARE = 4;
/** Writes of fewer bytes are copied into memory of their own: what a slow client keeps must be near what waits for it. */
const LONG_WRITE_BYTES = 16 * 1024;
/** How long a connection may stay half open after it was ended, in ms. */
export const CLOSE_GRACE_MS = 2000;

/** What all connections of a listener, or all that are dialled, read into and write from, one after the other: no allocation per read or write. */
export class SharedBuffers {
  readonly read = new Uint8Array(READ_BYTES);
  readonly received = new Views(this.read);
  readonly parts = new WriteParts();
  /** Only connections of clients gather their replies. */
  readonly replies: GatheredReplies | undefined;
  #write = Buffer.allocUnsafeSlow(WRITE_BYTES);
  readonly #spare: Buffer<ArrayBuffer>[] = [];

  constructor(areOfClients = false) {
    if (areOfClients) this.replies = new GatheredReplies();
  }

  /** Writes a copy of `bytes`. A socket that does not take a long one at once keeps the buffer that it is in. */
  write(socket: Socket, bytes: Uint8Array): void {
    const { length } = bytes;
    if (length < LONG_WRITE_BYTES || length > MOST_WRITE_BYTES || socket.writableLength !== 0) {
      const copy = Buffer.allocUnsafe(length);
      copy.set(bytes);
      socket.write(copy);
      return;
    }
    if (length > this.#write.length) {
      this.#write = Buffer.allocUnsafeSlow(Math.min(MOST_WRITE_BYTES, length * 2));
    }
    const buffer = this.#write;
    buffer.set(bytes);
    socket.write(buffer.subarray(0, length));
    if (socket.writableLength === 0) return;
    this.#write = this.#spare.pop() ?? Buffer.allocUnsafeSlow(WRITE_BYTES);
    // Without this event a listener would wait for ever, with its buffer.
    if (!socket.writableNeedDrain) return;
    socket.once("drain", () => {
      if (this.#spare.length < MAX_SPARE) this.#spare.push(buffer);
    });
  }
}

export class TcpStream implements ByteStream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly isEncrypted: boolean;
  readonly #buffers: SharedBuffers;
  /** The socket of the server, which gives its handle away at start(). */
  readonly #accepted: Socket | undefined;
  #socket: Socket;
  #handler: StreamHandler | undefined;
  /** Of a socket without TLS, where Node.js lets it. */
  #writer: HandleWriter | undefined;
  /** Nothing more is written. */
  #ending = false;

  private constructor(socket: Socket, buffers: SharedBuffers, kind: SocketKind) {
    this.#socket = socket;
    this.#accepted = kind === "accepted" ? socket : undefined;
    this.isEncrypted = kind === "secured";
    this.#buffers = buffers;
    this.remoteAddress = hostPort(socket.remoteAddress, socket.remotePort);
    this.localAddress = hostPort(socket.localAddress, socket.localPort);
  }

  /** A socket of a server that pauses on connection. */
  static accepted(socket: Socket, buffers: SharedBuffers): TcpStream {
    return new TcpStream(socket, buffers, "accepted");
  }

  /** A socket that has agreed on TLS, accepted or dialled, of which nothing is read yet. */
  static secured(socket: TLSSocket, buffers: SharedBuffers): TcpStream {
    return new TcpStream(socket, buffers, "secured");
  }

  /** Connects. Rejects with the error of node:net, or with one whose code is ETIMEDOUT after `timeoutMs`. */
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
        callback: (length, bytes) => {
          stream?.receivedBytes(bytes.subarray(0, length));
          return true;
        },
      },
    });
    // Nothing is read before somebody listens to it.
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
    const writer = this.#writer;
    return writer === undefined ? this.#socket.writableLength : writer.bufferedBytes;
  }

  start(handler: StreamHandler): void {
    this.#handler = handler;
    const accepted = this.#accepted;
    const adopted = accepted && adopt(accepted, this.#buffers.read, (length) => this.#read(length));
    const reading = adopted?.socket;
    if (adopted !== undefined) this.#socket = adopted.socket;
    const socket = this.#socket;
    const handle = accepted === undefined && !this.isEncrypted ? handleOf(socket) : adopted?.handle;
    if (handle !== undefined) {
      const { parts } = this.#buffers;
      this.#writer = new HandleWriter(socket, handle, parts, () => handler.drained());
    }
    let failure: Error | undefined;
    socket.on("end", () => handler.ended());
    socket.on("drain", () => handler.drained());
    socket.on("error", (error) => {
      failure = error;
    });
    socket.on("close", () => {
      // The server counts the socket that it accepted; without a handle this only takes it off the count.
      if (accepted !== undefined && socket !== accepted) accepted.destroy();
      handler.closed(failure);
    });
    if (reading !== undefined) return;
    // A dialled socket without TLS reads into the buffer by itself.
    if (accepted !== undefined || this.isEncrypted) {
      socket.on("data", (bytes: Buffer) => handler.received(bytes));
    }
    socket.resume();
  }

  /** So many bytes were read into the buffer of all. */
  #read(length: number): boolean {
    const { received, replies } = this.#buffers;
    replies?.begin(this, length);
    this.#handler!.received(received.first(length));
    return true;
  }

  /** Bytes that a dialled socket has read. */
  receivedBytes(bytes: Uint8Array): void {
    this.#handler?.received(bytes);
  }

  write(bytes: Uint8Array): void {
    if (this.#buffers.replies?.keep(this, bytes) !== true) this.send(bytes);
  }

  /** As write(), for what has waited with the replies of others, or need not. */
  send(bytes: Uint8Array): void {
    const writer = this.#writer;
    if (writer !== undefined && !this.#ending && writer.isFree && writer.write(bytes)) return;
    if (!this.#socket.writable) return;
    writer?.useSocket();
    // The bytes may lie in memory that changes before the system has taken them.
    this.#buffers.write(this.#socket, bytes);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(graceMs = CLOSE_GRACE_MS): void {
    if (this.#ending || this.#socket.destroyed) return;
    this.#buffers.replies?.sendAllOf(this);
    this.#ending = true;
    // What still comes is read: closing on unread bytes would take the last reply from the other side.
    this.#socket.resume();
    this.#socket.end(() => {
      if (this.#socket.readableEnded) {
        this.#socket.destroy();
        return;
      }
      setTimeout(() => this.#socket.destroy(), graceMs).unref();
    });
  }

  destroy(): void {
    this.#buffers.replies?.sendAllOf(this);
    this.#ending = true;
    this.#socket.destroy();
  }
}

/** The handle of a socket that is connected; undefined: Node.js has none that takes writes of ours. */
function handleOf(socket: Socket): SocketHandle | undefined {
  const { _handle: handle } = socket as Socket & { _handle?: SocketHandle | null };
  return typeof handle?.writeBuffer === "function" ? handle : undefined;
}

type SocketKind = "accepted" | "dialled" | "secured";

/** No connection has been made within `timeoutMs`. */
export function timeoutError(timeoutMs: number): Error {
  const text = `no connection within ${timeoutMs} ms`;
  return Object.assign(new Error(text), { code: "ETIMEDOUT" });
}

/** What Socket's constructor takes beside what its types tell: the handle of another socket. */
interface AdoptingOptions {
  handle: object;
  allowHalfOpen: boolean;
  onread: { buffer: Uint8Array; callback(length: number, buffer: Uint8Array): boolean };
}

/** The handle of a socket that can read into a buffer of ours. */
interface AdoptedHandle extends SocketHandle {
  readonly useUserBuffer: unknown;
}

/**
 * A socket in the place of `accepted` that reads into the buffer of all. Node.js offers this only for sockets that dial, so the handle
 * changes its owner; undefined where it cannot, and then `accepted` is as it was. (Measured: a fifth less processor time per
 * command at a pipeline of 16, a third at 128.)
 */
function adopt(
  accepted: Socket,
  buffer: Uint8Array,
  callback: (length: number) => boolean,
): { socket: Socket; handle: SocketHandle } | undefined {
  const owner = accepted as Socket & { _handle?: AdoptedHandle | null };
  const handle = owner._handle;
  const isKnown = typeof handle?.useUserBuffer === "function" && handle.writeQueueSize === 0;
  if (!isKnown) return undefined;
  const options: AdoptingOptions = { handle, allowHalfOpen: true, onread: { buffer, callback } };
  owner._handle = null;
  const socket = new Socket(options as ConstructorParameters<typeof Socket>[0]);
  return { socket, handle };
}

export function hostPort(host = "", port = 0): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
