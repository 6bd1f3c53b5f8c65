/**
 * Writes directly to a socket's native handle. For every write, node:net creates a request, a
 * callback and an extra tick, which only writes that do not complete immediately need. Skipping
 * them saves about 10% of the CPU time of a short reply, including system time.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { getSystemErrorName } from "node:util";
import { Views } from "../../../base/views.ts";

/** The internal handle of a socket in Node.js 20 and later. */
export interface SocketHandle {
  /**
   * Returns 0 or a system error number. Bytes that the OS does not accept are queued, and `request`
   * is notified when they have been written.
   */
  writeBuffer(request: object, bytes: Uint8Array): number;
  /** The number of queued bytes. */
  readonly writeQueueSize: number;
  /** The file descriptor. It is negative on Windows, and once the handle is closing. */
  readonly fd?: number;
}

interface WriteRequest {
  oncomplete?: (status: number) => void;
  /** Prevents the queued bytes from being garbage collected. */
  buffer?: Uint8Array;
  /** Returns FREE unless a write is using the request. */
  getAsyncId(): number;
}

/**
 * The async ID of an unused request. A write that uses its request holds it until a later turn,
 * even if the OS accepted all bytes before writeBuffer() returned. Reusing the request earlier
 * would abort the process, so an empty write queue does not prove that the request is free.
 */
const FREE = -1;

/**
 * The range of copy buffer sizes, as powers of two. Sizes grow by a factor of four, so a stalled
 * client pins at most four times its queued bytes.
 */
const LEAST_BITS = 10;
const MOST_BITS = 18;

/** The write request and copy buffers that all connections of a listener reuse. */
export class WriteParts {
  /**
   * The request class, which Node.js does not export. It is captured from the first write, which
   * goes through the socket. Null if this runtime writes differently, in which case all writes go
   * through the socket.
   */
  #Request: (new () => WriteRequest) | null | undefined;
  #request: WriteRequest | undefined;
  readonly #copies: (Copy | undefined)[] = [];

  /** True until the first write. */
  get areUnknown(): boolean {
    return this.#Request === undefined;
  }

  /** Captures the request class from a request that a socket passed to its handle. */
  learn(request: unknown): void {
    this.#Request = null;
    if (typeof request !== "object" || request === null) return;
    const Request = request.constructor as new () => WriteRequest;
    try {
      if (new Request().getAsyncId() === FREE) this.#Request = Request;
    } catch {
      // The class is incompatible. For example, Deno has the method but cannot run it.
    }
  }

  /** An unused request. Undefined if direct writes are not supported. */
  get request(): WriteRequest | undefined {
    if (this.#request === undefined && this.#Request) this.#request = new this.#Request();
    return this.#request;
  }

  /** Gives up the current request, because a write is using it. */
  leaveRequest(): void {
    this.#request = undefined;
  }

  /**
   * Copies bytes into a reusable buffer that is valid until the next copy. Returns undefined if
   * they are too long.
   */
  copy(bytes: Uint8Array): Uint8Array | undefined {
    const { length } = bytes;
    if (length > 1 << MOST_BITS) return undefined;
    const at = placeOf(length);
    this.#copies[at] ??= new Copy(1 << (LEAST_BITS + 2 * at));
    const copy = this.#copies[at];
    copy.bytes.set(bytes);
    return copy.views.first(length);
  }

  /** Gives up the buffer of the last copy of this length, because a write is using it. */
  leaveCopy(length: number): void {
    this.#copies[placeOf(length)] = undefined;
  }
}

class Copy {
  readonly bytes: Uint8Array;
  readonly views: Views<Uint8Array>;

  constructor(size: number) {
    this.bytes = new Uint8Array(size);
    this.views = new Views(this.bytes);
  }
}

/** Returns the index of the smallest buffer that holds `length` bytes. */
function placeOf(length: number): number {
  const bits = 32 - Math.clz32(length - 1);
  return bits <= LEAST_BITS ? 0 : (bits - LEAST_BITS + 1) >> 1;
}

export class HandleWriter {
  readonly #socket: Socket;
  readonly #handle: SocketHandle;
  readonly #parts: WriteParts;
  readonly #drained: () => void;
  /** The number of directly written bytes that the OS has not accepted yet. */
  waitingBytes = 0;
  /**
   * True if the socket itself may have queued bytes. Its queue is checked only then, because the
   * check is slower than everything else here.
   */
  #usesSocket = false;

  /** `drained` is called when the OS has accepted all queued bytes. */
  constructor(socket: Socket, handle: SocketHandle, parts: WriteParts, drained: () => void) {
    this.#socket = socket;
    this.#handle = handle;
    this.#parts = parts;
    this.#drained = drained;
  }

  /** The number of bytes queued in the handle and the socket. */
  get bufferedBytes(): number {
    return this.#usesSocket ? this.waitingBytes + this.#socket.writableLength : this.waitingBytes;
  }

  /** True if no bytes are queued. */
  get isFree(): boolean {
    if (this.bufferedBytes !== 0) return false;
    this.#usesSocket = false;
    return true;
  }

  /** Records that bytes are being written through the socket. */
  useSocket(): void {
    this.#usesSocket = true;
  }

  /**
   * Passes as many bytes to the OS as it accepts at once, without copying them, and returns their
   * number. writeBuffer() cannot do this, because it would keep reading the rest from `bytes` later.
   * No bytes may be queued.
   */
  writeInPlace(bytes: Uint8Array): number {
    // In a runtime that only imitates the handle, `fd` need not be a file descriptor.
    if (this.#parts.request === undefined) return 0;
    const { fd = -1, writeQueueSize } = this.#handle;
    if (fd < 0 || writeQueueSize !== 0) return 0;
    try {
      return writeSync(fd, bytes);
    } catch {
      // The send buffer is full, or the connection has failed. The next write handles both.
      return 0;
    }
  }

  /**
   * Writes bytes directly. The socket must be open and have no queued bytes. Returns false, without
   * writing, if a direct write is not possible.
   */
  write(bytes: Uint8Array): boolean {
    const parts = this.#parts;
    if (parts.areUnknown) {
      this.#learn(bytes);
      return true;
    }
    const { request } = parts;
    const copy = request && parts.copy(bytes);
    if (copy === undefined) return false;
    const error = this.#handle.writeBuffer(request!, copy);
    if (error !== 0) this.#fail(error);
    else if (request!.getAsyncId() !== FREE) this.#wait(request!, copy);
    return true;
  }

  /**
   * Handles a write that is using its request. The write also keeps the buffer, unless the OS has
   * already accepted all bytes.
   */
  #wait(request: WriteRequest, copy: Uint8Array): void {
    this.#parts.leaveRequest();
    const waiting = this.#handle.writeQueueSize;
    if (waiting === 0) return;
    this.#parts.leaveCopy(copy.length);
    this.waitingBytes = waiting;
    request.buffer = copy;
    request.oncomplete = (status) => {
      this.waitingBytes = 0;
      if (status < 0) this.#fail(status);
      else if (!this.#socket.destroyed) this.#drained();
    };
  }

  #fail(error: number): void {
    if (this.#socket.destroyed) return;
    const code = getSystemErrorName(error);
    this.#socket.destroy(Object.assign(new Error(`write ${code}`), { code, syscall: "write" }));
  }

  /** Writes through the socket, and intercepts the request that it passes to the handle. */
  #learn(bytes: Uint8Array): void {
    const handle = this.#handle as { writeBuffer?: (...given: unknown[]) => unknown };
    const write = handle.writeBuffer!;
    let request: unknown;
    handle.writeBuffer = (...given) => {
      [request] = given;
      return write.apply(handle, given);
    };
    this.useSocket();
    this.#socket.write(Buffer.from(bytes));
    // Restore the method of the prototype.
    delete handle.writeBuffer;
    this.#parts.learn(request);
  }
}
