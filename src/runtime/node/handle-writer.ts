/**
 * Writes to the handle of a socket. What node:net does for each write (a request, a callback, a turn of its own) only one needs that the system
 * does not take at once: without it a short reply takes a tenth less processor time, all that the system does for it included.
 */
import type { Socket } from "node:net";
import { getSystemErrorName } from "node:util";
import { Views } from "../../base/views.ts";

/** The handle of a socket, as Node.js 20 and later have it. */
export interface SocketHandle {
  /** Returns an error of the system, or 0. What the system does not take waits, and `request` hears when it has. */
  writeBuffer(request: object, bytes: Uint8Array): number;
  /** Bytes that wait. */
  readonly writeQueueSize: number;
}

interface WriteRequest {
  oncomplete?: (status: number) => void;
  /** Keeps the bytes in memory that wait. */
  buffer?: Uint8Array;
  /** FREE unless a write has the request. */
  getAsyncId(): number;
}

/**
 * A write that takes its request keeps it until a later turn, also where the system has taken all bytes before writeBuffer() returns. Given to
 * another write until then, it would end the process. So whether bytes wait does not tell whether a request is free.
 */
const FREE = -1;

/** Sizes of the copies, in bits: a client that takes nothing keeps at most four times of what waits for it. */
const LEAST_BITS = 10;
const MOST_BITS = 18;

/** What the connections of a listener write with, one after the other. */
export class WriteParts {
  /**
   * The class of requests, which Node.js does not export: the first write of all goes through the socket, and shows it. Null: this release of
   * Node.js writes in another way, so that every write goes through the socket.
   */
  #Request: (new () => WriteRequest) | null | undefined;
  #request: WriteRequest | undefined;
  readonly #copies: (Copy | undefined)[] = [];

  /** Whether nothing was written yet. */
  get areUnknown(): boolean {
    return this.#Request === undefined;
  }

  /** `request`: what a socket has given to its handle. */
  learn(request: unknown): void {
    this.#Request = null;
    if (typeof request !== "object" || request === null) return;
    const Request = request.constructor as new () => WriteRequest;
    try {
      if (new Request().getAsyncId() === FREE) this.#Request = Request;
    } catch {
      // It is another class, such as that of Deno, which has the method and cannot run it.
    }
  }

  /** A request that no write has; undefined where there are none. */
  get request(): WriteRequest | undefined {
    if (this.#request === undefined && this.#Request) this.#request = new this.#Request();
    return this.#request;
  }

  /** A write has the request. */
  leaveRequest(): void {
    this.#request = undefined;
  }

  /** A copy of bytes, there until the next one; undefined for too many. */
  copy(bytes: Uint8Array): Uint8Array | undefined {
    const { length } = bytes;
    if (length > 1 << MOST_BITS) return undefined;
    const at = placeOf(length);
    this.#copies[at] ??= new Copy(1 << (LEAST_BITS + 2 * at));
    const copy = this.#copies[at];
    copy.bytes.set(bytes);
    return copy.views.first(length);
  }

  /** The last copy of so many bytes is kept by who has it. */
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

/** Which of the copies is the smallest that `length` bytes fit into. */
function placeOf(length: number): number {
  const bits = 32 - Math.clz32(length - 1);
  return bits <= LEAST_BITS ? 0 : (bits - LEAST_BITS + 1) >> 1;
}

export class HandleWriter {
  readonly #socket: Socket;
  readonly #handle: SocketHandle;
  readonly #parts: WriteParts;
  readonly #drained: () => void;
  /** Bytes that the system has not taken, of those that did not go through the socket. */
  waitingBytes = 0;
  /** Bytes have gone through the socket, and may wait there: only then it is asked, which takes longer than all else here. */
  #usesSocket = false;

  /** `drained` hears when the system has taken what waited. */
  constructor(socket: Socket, handle: SocketHandle, parts: WriteParts, drained: () => void) {
    this.#socket = socket;
    this.#handle = handle;
    this.#parts = parts;
    this.#drained = drained;
  }

  /** Bytes that wait, on whatever way. */
  get bufferedBytes(): number {
    return this.#usesSocket ? this.waitingBytes + this.#socket.writableLength : this.waitingBytes;
  }

  /** Whether nothing waits. */
  get isFree(): boolean {
    if (this.bufferedBytes !== 0) return false;
    this.#usesSocket = false;
    return true;
  }

  /** Bytes go through the socket. */
  useSocket(): void {
    this.#usesSocket = true;
  }

  /** Sends bytes of a socket that has not ended, and of which nothing waits. False: it cannot, and has done nothing. */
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

  /** A write has the request, and the bytes unless the system has taken them meanwhile. */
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

  /** Writes through the socket, and looks what it gives to the handle. */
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
    // The method of all handles is there again.
    delete handle.writeBuffer;
    this.#parts.learn(request);
  }
}
