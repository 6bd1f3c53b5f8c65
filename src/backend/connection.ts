// A single pipelined connection to the backend. It writes requests in batches and delivers the
// replies to their senders in request order.

import type { Runtime, Timer } from "../base/runtime.ts";
import type { ReplyCutter, ReplyTaker } from "../codec/reply-cutter.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import type { BackendCounters } from "./counters.ts";
import { BackendError } from "./failure.ts";
import type { BackendLimits } from "./limits.ts";

/** Receives the replies to requests. */
export interface ReplySink {
  /**
   * Receives reply bytes, which complete `count` replies. The bytes are valid only until this
   * method returns. Implementations must not send requests from this method.
   */
  replies(bytes: Uint8Array, count: number): void;
  /** Reports that `count` replies will not arrive. `torn`: the first was partly delivered. */
  failed(count: number, error: BackendError, torn: boolean): void;
  /** Called after replies() or failed(), when the sink may send requests again. */
  settled(): void;
}

export interface ConnectionParts {
  readonly runtime: Runtime;
  /** Splits the backend's output into replies. Each connection needs its own cutter. */
  readonly cutter: ReplyCutter;
  readonly stream: ByteStream;
  readonly limits: BackendLimits;
  readonly counters: BackendCounters;
  /** Returns the reply timeout in ms. Called on every use, so the timeout can change. */
  readonly timeoutMs: () => number;
  /** Called when the backend's reply to a merged get does not match the request. */
  readonly onDisorder: () => void;
  /** Called with replies that start with an error. The bytes are valid only during the call. */
  readonly onErrorReply?: (connection: BackendConnection, replies: Uint8Array) => void;
  /** Called once when the connection has closed, after all pending requests have been failed. */
  readonly onClosed: (connection: BackendConnection, error: BackendError) => void;
}

/** Options for requests that need special handling. */
export interface SendOptions {
  /** Disables the reply timeout for these requests. */
  readonly forEver?: boolean;
  /**
   * For requests with an unknown number of replies: the number of marker replies to wait for.
   * Everything up to the last marker belongs to these requests.
   */
  readonly marks?: number;
  /**
   * True if the bytes are one multi-key get that replaces `count` gets, each of which receives its
   * own reply. The connection retains the bytes.
   */
  readonly joined?: boolean;
}

interface Waiting {
  readonly sink: ReplySink;
  count: number;
  /** The merged get that was sent in place of these requests, if any. */
  readonly joined: Uint8Array | undefined;
  /** Number of marker replies still expected, or 0 if the replies are counted instead. */
  marks: number;
  /** Send time on the monotonic clock, or Infinity if the requests have no timeout. */
  readonly since: number;
}

/**
 * Maximum number of request bytes buffered before a write. Longer requests are written directly.
 */
const BATCH_BYTES = 64 * 1024;
/** Initial size of the batch buffer. Most dedicated connections never need more. */
const FIRST_BATCH_BYTES = 1024;

export class BackendConnection implements StreamHandler, ReplyTaker {
  readonly #parts: ConnectionParts;
  readonly #stream: ByteStream;
  readonly #cutter: ReplyCutter;
  #batch = new Uint8Array(FIRST_BATCH_BYTES);
  #batchBytes = 0;
  #flushAsked = false;
  /** Queue of pending requests in send order. Entries before #first are finished. */
  #waiting: Waiting[] = [];
  #first = 0;
  #outstanding = 0;
  /**
   * No timeout starts before this time. It advances when a request without a timeout is answered, and
   * whenever PROGRESS_BYTES have been received.
   */
  #progressAt = 0;
  #bytesSinceProgress = 0;
  #timer: Timer | undefined;
  #timerAt = 0;
  /** The entry that was overdue at the last timeout check. */
  #suspect: Waiting | undefined;
  readonly #settled = new Set<ReplySink>();
  readonly #needRoom = new Set<() => void>();
  /** In raw mode, the sink that receives all bytes from the backend unparsed. */
  #raw: ReplySink | undefined;
  #error: BackendError | undefined;
  /** The backend's client ID for this connection, or undefined if the backend reported none. */
  serverId: number | undefined;

  constructor(parts: ConnectionParts) {
    this.#parts = parts;
    this.#stream = parts.stream;
    this.#cutter = parts.cutter;
    this.#stream.start(this);
  }

  get isOpen(): boolean {
    return this.#error === undefined;
  }

  /** The reason why the connection closed, or undefined while it is open. */
  get error(): BackendError | undefined {
    return this.#error;
  }

  /** Number of requests that await a reply. */
  get outstanding(): number {
    return this.#outstanding;
  }

  /** Number of request bytes that the backend has not yet read. */
  get queuedBytes(): number {
    return this.isOpen ? this.#stream.bufferedBytes + this.#batchBytes : 0;
  }

  /** True if callers must wait before sending more requests. See whenRoom(). */
  get isFull(): boolean {
    const { maxOutstandingRequests, maxQueuedBytes } = this.#parts.limits;
    return this.#outstanding >= maxOutstandingRequests || this.queuedBytes >= maxQueuedBytes;
  }

  /** Calls `task` once, when the connection can accept requests again or has closed. */
  whenRoom(task: () => void): void {
    this.#needRoom.add(task);
  }

  /**
   * Sends requests and delivers their `count` replies to `sink`. The caller may reuse `bytes` after
   * this returns. If the connection is closed, the sink fails immediately.
   */
  send(sink: ReplySink, count: number, bytes: Uint8Array, options: SendOptions = {}): void {
    if (this.#error !== undefined) {
      this.#parts.counters.droppedRequests += count;
      sink.failed(count, this.#error, false);
      sink.settled();
      return;
    }
    if (count !== 0) this.#await(sink, count, options, options.joined ? bytes : undefined);
    this.write(bytes);
  }

  /**
   * Sends bytes without expecting a reply. Used for the rest of a request that send() started, and
   * in raw mode.
   */
  write(bytes: Uint8Array): void {
    if (this.#error !== undefined) return;
    const { length } = bytes;
    this.#parts.counters.requestBytes += length;
    if (this.#batchBytes + length > BATCH_BYTES) this.#flush();
    if (length > BATCH_BYTES) {
      this.#stream.write(bytes);
      return;
    }
    if (this.#batchBytes + length > this.#batch.length) this.#growBatch(length);
    this.#batch.set(bytes, this.#batchBytes);
    this.#batchBytes += length;
    if (this.#flushAsked) return;
    this.#flushAsked = true;
    this.#parts.runtime.endOfTurn(() => {
      this.#flushAsked = false;
      this.#flush();
    });
  }

  /**
   * Switches to raw mode, in which all received bytes go to `sink` unchanged and no timeout
   * applies. Must be called only when no request is pending.
   */
  startRaw(sink: ReplySink): void {
    this.#raw = sink;
  }

  /** Closes the connection and fails all pending requests with `error`. */
  close(error: BackendError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#stream.destroy();
    this.#end(error);
  }

  received(bytes: Uint8Array): void {
    if (this.#error !== undefined) return;
    this.#parts.counters.responseBytes += bytes.length;
    if (this.#raw !== undefined) {
      this.#raw.replies(bytes, 0);
      this.#raw.settled();
      return;
    }
    this.#bytesSinceProgress += bytes.length;
    if (this.#bytesSinceProgress >= PROGRESS_BYTES) {
      this.#bytesSinceProgress = 0;
      this.#progressAt = this.#parts.runtime.monotonic();
      this.#suspect = undefined;
    }
    const status = this.#cutter.feed(bytes, this);
    if (status !== "ok") {
      if (this.joined !== undefined) this.#parts.onDisorder();
      this.#parts.counters.err++;
      this.close(new BackendError("BACKEND_LOST", this.#broken(status, bytes)));
    }
    this.#settle();
    this.#makeRoom();
  }

  ended(): void {
    this.#lost("eof", "the server closed the connection");
  }

  drained(): void {
    this.#makeRoom();
  }

  closed(error?: Error): void {
    if (error === undefined) this.#lost("eof", "the server closed the connection");
    else this.#lost("err", `the connection was lost: ${error.message}`);
  }

  /** @internal Used by the reply cutter. */
  expected(): number {
    const waiting = this.#waiting[this.#first];
    if (waiting === undefined) return 0;
    return waiting.marks === 0 ? waiting.count : -waiting.marks;
  }

  /** @internal Used by the reply cutter. */
  get joined(): Uint8Array | undefined {
    return this.#waiting[this.#first]?.joined;
  }

  /** @internal Used by the reply cutter. */
  take(bytes: Uint8Array, read: number): void {
    const waiting = this.#waiting[this.#first]!;
    const { sink } = waiting;
    let replies = read;
    if (waiting.marks !== 0) {
      waiting.marks -= read;
      replies = waiting.marks === 0 ? waiting.count : 0;
    }
    if (replies !== 0) {
      this.#outstanding -= replies;
      this.#parts.counters.responses += replies;
      waiting.count -= replies;
      if (waiting.count === 0) this.#shift(waiting);
    }
    this.#settled.add(sink);
    sink.replies(bytes, replies);
  }

  /** @internal Used by the reply cutter. */
  noteError(bytes: Uint8Array): void {
    this.#parts.onErrorReply?.(this, bytes);
  }

  #await(
    sink: ReplySink,
    count: number,
    { forEver = false, marks = 0 }: SendOptions,
    joined: Uint8Array | undefined,
  ): void {
    this.#parts.counters.requests += count;
    this.#outstanding += count;
    const since = forEver ? Number.POSITIVE_INFINITY : this.#parts.runtime.monotonic();
    this.#waiting.push({ sink, count, joined, marks, since });
    if (!forEver) this.#armTimer(since + this.#parts.timeoutMs());
  }

  #shift(waiting: Waiting): void {
    if (waiting.since === Number.POSITIVE_INFINITY) {
      this.#progressAt = this.#parts.runtime.monotonic();
      this.#armTimer(this.#progressAt + this.#parts.timeoutMs());
    }
    this.#first++;
    if (this.#first === this.#waiting.length) {
      this.#waiting.length = 0;
      this.#first = 0;
    } else if (this.#first > MANY_SHIFTED) {
      this.#waiting.splice(0, this.#first);
      this.#first = 0;
    }
  }

  /** Schedules a timeout check for no later than `at`, on the monotonic clock. */
  #armTimer(at: number): void {
    if (this.#timer !== undefined && this.#timerAt <= at) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    const { runtime } = this.#parts;
    this.#timer = runtime.after(Math.ceil(at - runtime.monotonic()), () => {
      this.#timer = undefined;
      this.#checkTime();
    });
  }

  /**
   * Closes the connection if the oldest request has timed out. After an abandoned reply, later
   * replies could not be matched to their requests.
   */
  #checkTime(): void {
    const oldest = this.#waiting[this.#first];
    if (oldest === undefined || oldest.since === Number.POSITIVE_INFINITY) return;
    const timeoutMs = this.#parts.timeoutMs();
    const since = Math.max(oldest.since, this.#progressAt);
    const now = this.#parts.runtime.monotonic();
    if (since + timeoutMs > now) {
      this.#armTimer(since + timeoutMs);
      return;
    }
    if (this.#suspect !== oldest) {
      // Check once more. If this process was stalled, the reply may have arrived but be unread.
      this.#suspect = oldest;
      this.#armTimer(now + SECOND_LOOK_MS);
      return;
    }
    this.#parts.counters.timedout++;
    this.#parts.counters.timedoutRequests += this.#outstanding;
    this.close(
      new BackendError(
        "BACKEND_TIMEOUT",
        `no reply within ${timeoutMs} ms: the command may have been executed`,
      ),
    );
  }

  #flush(): void {
    const length = this.#batchBytes;
    if (length === 0 || this.#error !== undefined) return;
    this.#batchBytes = 0;
    this.#stream.write(this.#batch.subarray(0, length));
  }

  #growBatch(length: number): void {
    const before = this.#batch.subarray(0, this.#batchBytes);
    const wanted = Math.max(this.#batchBytes + length, this.#batch.length * 4);
    this.#batch = new Uint8Array(Math.min(wanted, BATCH_BYTES));
    this.#batch.set(before);
  }

  #lost(counter: "eof" | "err", what: string): void {
    if (this.#error !== undefined) return;
    this.#parts.counters[counter]++;
    this.close(
      new BackendError(
        "BACKEND_LOST",
        `${what} before it answered: the command may have been executed`,
      ),
    );
  }

  #end(error: BackendError): void {
    this.#timer?.cancel();
    const waiting = this.#waiting.slice(this.#first);
    this.#waiting = [];
    this.#first = 0;
    this.#outstanding = 0;
    let torn = this.#cutter.isMidReply;
    for (const { sink, count } of waiting) {
      this.#parts.counters.droppedRequests += count;
      sink.failed(count, error, torn);
      this.#settled.add(sink);
      torn = false;
    }
    const raw = this.#raw;
    if (raw !== undefined) {
      this.#raw = undefined;
      raw.failed(0, error, false);
      this.#settled.add(raw);
    }
    this.#parts.onClosed(this, error);
    this.#settle();
    this.#makeRoom();
  }

  #settle(): void {
    if (this.#settled.size === 0) return;
    const sinks = [...this.#settled];
    this.#settled.clear();
    for (const sink of sinks) sink.settled();
  }

  #makeRoom(): void {
    if (this.#needRoom.size === 0 || (this.isOpen && this.isFull)) return;
    const tasks = [...this.#needRoom];
    this.#needRoom.clear();
    for (const task of tasks) task();
  }

  #broken(status: "error" | "unexpected", bytes: Uint8Array): string {
    if (status === "error")
      return "the server sent something that is not a reply: the command may have been executed";
    const text = new TextDecoder().decode(bytes.subarray(0, SHOWN_BYTES)).trim();
    return `the server sent something without being asked: ${text}`;
  }
}

/** A backend that sends this much within the timeout is working, however long its replies take. */
const PROGRESS_BYTES = 256 * 1024;
/** Delay in ms before an overdue request is checked a second time and the connection is closed. */
const SECOND_LOOK_MS = 10;
/** Number of finished entries at the front of the queue above which the array is compacted. */
const MANY_SHIFTED = 1024;
/** Number of bytes of unsolicited backend output that an error message shows. */
const SHOWN_BYTES = 120;
